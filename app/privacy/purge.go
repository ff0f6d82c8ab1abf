package privacy

import (
	"context"
	"log/slog"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// acknowledgeInterval is how often a master checks for erasures to acknowledge.
	acknowledgeInterval = 10 * time.Second
	// purgePauseFactor is the pause after purging erased data, as a multiple of the time that the purge took.
	// Everything erased during the pause is purged in one pass.
	purgePauseFactor = 20
)

// A Purger removes erased data from one master's disk and acknowledges the erasures. Each master runs its own. All
// fields are required.
type Purger struct {
	Node app.Node   // from [app.App.TrustedNode]
	Self crm.NodeID // this master
	// Purge removes the encryption keys and job files of erased records, which the node keeps outside its
	// store.
	Purge func(context.Context) error
	// Compact removes data erased up to a revision from the master's files and Raft log.
	Compact func(context.Context, crm.Rev) error
	Logger  *slog.Logger
}

// Run processes erasures until ctx ends, and then returns nil. A step that fails is
// logged and retried.
func (p *Purger) Run(ctx context.Context) error {
	tick := time.NewTicker(acknowledgeInterval)
	defer tick.Stop()
	var nextPurge time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		var err error
		if start := time.Now(); start.After(nextPurge) {
			err = p.acknowledgeErasures(ctx)
			nextPurge = time.Now().Add(purgePauseFactor * time.Since(start))
		}
		if err != nil && ctx.Err() == nil {
			p.Logger.Warn("failed to process erasures; will retry", "error", err)
		}
	}
}

// acknowledgeErasures purges erased data from this master and acknowledges each erasure that all replicas
// have already acknowledged. It waits for the replicas because their unsent edits about the person still
// pass through the Raft log.
func (p *Purger) acknowledgeErasures(ctx context.Context) error {
	var pending []crm.RecordID
	var compactRev crm.Rev
	_, err := p.Node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		pending, compactRev = nil, 0
		var nodes []*crm.Record
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			nodes = append(nodes, rec)
		}
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityErasure)) {
			if err != nil {
				return err
			}
			since, needsAck := crm.ReadyToErase(rec, nodes, p.Self)
			compactRev = max(compactRev, since)
			if needsAck && len(pending) < crm.MaxOps {
				pending = append(pending, rec.ID)
			}
		}
		return nil
	})
	if err != nil || compactRev == 0 {
		return err
	}
	if len(pending) > 0 {
		if err := p.Purge(ctx); err != nil {
			return err
		}
	}
	if err := p.Compact(ctx, compactRev); err != nil || len(pending) == 0 {
		return err
	}
	_, err = p.Node.Commit(ctx, crm.ErasureAckRequest(p.Self, pending))
	return err
}
