package replica

import (
	"context"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// Revocations returns signed revocations to masters that were restored. The node takes no records from them before
// that has succeeded, so it never shows a state without a revocation that it has seen.
type Revocations interface {
	// Early returns the statements that the node has received ahead of its base.
	Early() []string
	// Send returns once the upstream at addr has applied the statements.
	Send(ctx context.Context, addr string, statements []string) error
}

// A revocationTarget is an upstream on one timeline. The timeline is 0 if the upstream refused the session.
type revocationTarget struct {
	addr     string
	timeline uint64
}

// An unsentRevocationsError ends a handshake with an upstream that may lack revocations.
type unsentRevocationsError struct {
	to         revocationTarget
	statements []string
	refusal    error // nil if the upstream accepted the session
}

func (*unsentRevocationsError) Error() string { return "the upstream may lack revocations" }

// checkRevocations returns an *unsentRevocationsError if the upstream that answered a Hello with f may lack some. That
// includes one that refuses this node, as restored masters do if it joined after the backup.
func (c *connector) checkRevocations(addr string, f syncproto.Frame) error {
	var theirs crm.Lineage
	w, accepted := f.(*syncproto.Welcome)
	if accepted {
		theirs, _ = lineageOf(w) // startSession refuses an invalid one
	}
	unsent := &unsentRevocationsError{to: revocationTarget{addr, theirs.Timeline}}
	if c.cfg.Revocations == nil || unsent.to == c.sentRevocations || !accepted && !isPermanent(refusalError(f)) {
		return nil
	}
	err := c.handshaker.files.base.View(func(tx *store.Tx) error {
		own, err := tx.Lineage() // during a switch, it is still the old one
		if common := own.LastCommonRev(theirs); err == nil && common != crm.Pending {
			unsent.statements, err = revocation.StatementsAfter(tx.Scan(crm.EntityRevocation), common)
			unsent.statements = append(unsent.statements, c.cfg.Revocations.Early()...)
		}
		return err
	})
	switch {
	case err != nil && crm.CodeOf(err) != crm.CodeCorrupt: // a corrupt base needs the session for its repair
		return err
	case len(unsent.statements) == 0:
		return nil
	case !accepted:
		unsent.refusal = c.handshaker.handleRefusal(f)
	}
	return unsent
}

// optOutBatchSize keeps a batch of opt-outs near 16 kB, which passes a link whose connections keep breaking.
const optOutBatchSize = 40

// sendRevocations sends the revocations of access, and then the opt-outs. There can be many thousands of those, so it
// continues after the last batch that the upstream has applied.
func (c *connector) sendRevocations(ctx context.Context, unsent *unsentRevocationsError) error {
	to := unsent.to
	var access, optOuts []string
	for _, statement := range unsent.statements {
		if revocation.IsOptOut(statement) {
			optOuts = append(optOuts, statement)
		} else {
			access = append(access, statement)
		}
	}
	if err := c.cfg.Revocations.Send(ctx, to.addr, access); err != nil {
		return err
	}
	if c.lastSentOptOut == nil {
		c.lastSentOptOut = map[revocationTarget]string{}
	}
	for batch := range slices.Chunk(optOuts[slices.Index(optOuts, c.lastSentOptOut[to])+1:], optOutBatchSize) {
		if err := c.cfg.Revocations.Send(ctx, to.addr, batch); err != nil {
			return err
		}
		c.lastSentOptOut[to] = batch[len(batch)-1]
	}
	c.sentRevocations, c.lastSentOptOut = to, nil
	return nil
}
