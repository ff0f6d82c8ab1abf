package replica

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A writer saves one group in a journal transaction.
type writer struct {
	rebaser       *rebase.Rebaser
	j             *store.JournalTx
	tx            *store.Tx
	view          *store.Reader // the base with the overlay
	cfg           *Config
	clock         *syncproto.Clock
	identity      store.Identity
	baseRev       crm.Rev      // revision of the base
	missing       crm.SeqRange // see missingOwnEdits
	savedCount    int
	lowestSeenRev crm.Rev // lowest BaseVersion.Rev of the saved mutations; 0 if there is none
	changed       []crm.Change
}

func (cm *committer) newWriter(j *store.JournalTx, tx *store.Tx) (*writer, error) {
	if err := checkHasData(tx); err != nil {
		return nil, err
	}
	if cm.state.isJournalRolledBack() {
		return nil, notReadyError("the journal is older than the base because this disk was rolled back; retry after the node has reconnected to a master")
	}
	tx.ShareRecords()
	rb, err := cm.files.newRebaser(j, tx)
	if err != nil {
		return nil, err
	}
	id, err := j.Identity()
	if err != nil {
		return nil, err
	}
	missing, err := missingOwnEdits(j, tx)
	if err != nil {
		return nil, err
	}
	baseRev, err := tx.Rev()
	return &writer{
		cfg: cm.cfg, clock: cm.clock,
		rebaser: rb, j: j, tx: tx, view: rb.Reader(), identity: id, baseRev: baseRev, missing: missing,
	}, err
}

// markIfEmpty marks an empty overlay as current, because a change of the base leaves such a journal untouched.
func (w *writer) markIfEmpty() error {
	if n, err := w.j.Pending(); n > 0 || err != nil || w.j.HasOverlay() {
		return err
	}
	return w.rebaser.MarkCurrent()
}

// finish makes the writes that a group needs only once. now is the time of its first request.
func (w *writer) finish(now time.Time) error {
	if w.savedCount == 0 {
		return errNothingToWrite
	}
	if err := w.j.ExpireKeys(now.UnixMilli()); err != nil {
		return err
	}
	return w.j.SetIdentity(w.identity)
}

// An evaluation is the local result of a request, before it is saved.
type evaluation struct {
	mutation *crm.Mutation
	encoded  []byte
	decision crm.Decision
}

// evaluate decides the request locally. A refusal, such as a validation error, fails only this request. A
// failure is a store error and fails the whole group.
func (w *writer) evaluate(req crm.Request) (result evaluation, refusal, failure error) {
	m := req.Mutation(w.identity.Node, w.rebaser.Lineage())
	m.Incarnation, m.Seq, m.Prev = w.identity.Incarnation, w.identity.NextSeq, w.identity.Chain
	m.HLC, m.Schema, m.KnownRev, m.Gap = w.clock.Tick(), w.view.Schema().Version, w.baseRev, w.missing
	if m.Ops, failure = w.cfg.Business.Prepare(w.view, m.Intent, m.Ops, m.UTCOffset.Date(m.HLC.Time())); failure != nil {
		refusal, failure = splitError(failure)
		return result, refusal, failure
	}
	if err := w.resolveSeen(m); err != nil {
		refusal, failure = splitError(err)
		return result, refusal, failure
	}
	m.SetKnownRev(w.baseRev)
	m.Definitions = crm.DefinitionsOf(w.view.Schema(), m)
	encoded := crm.AppendMutation(nil, m)
	if refusal := checkDecodable(m, encoded); refusal != nil {
		return result, refusal, nil
	}
	dec, err := w.rebaser.Decide(m)
	if err != nil {
		refusal, failure = splitError(err)
		return result, refusal, failure
	}
	return evaluation{m, encoded, dec}, dec.TrialErr(m.Intent), nil
}

// process validates the request against the state left by the previous ones, and saves it.
// refusal and failure have the same meaning as for evaluate.
func (w *writer) process(c *commit) (refusal, failure error) {
	if err := w.checkIdempotencyKey(c); err != nil {
		return err, nil
	}
	result, refusal, failure := w.evaluate(c.req)
	if refusal != nil || failure != nil {
		return refusal, failure
	}
	m, encoded, dec := result.mutation, result.encoded, result.decision
	if err := w.checkSize(m, encoded); err != nil {
		return err, nil
	}
	numbered, err := w.assignNumbers(m)
	if err != nil {
		return nil, err
	}
	if numbered {
		if dec, err = w.rebaser.Decide(m); err != nil {
			return nil, err
		}
		if err := dec.TrialErr(m.Intent); err != nil {
			return nil, fmt.Errorf("validate with the assigned document number: %w", err)
		}
		encoded = crm.AppendMutation(encoded[:0], m)
	}
	return nil, w.save(c, m, encoded, dec)
}

// checkIdempotencyKey refuses a request whose idempotency key was already used by an earlier edit.
func (w *writer) checkIdempotencyKey(c *commit) error {
	if c.req.Key == nil {
		return nil
	}
	first, err := w.j.IdempotencyEntry(c.req.Key.ID, c.requestedAt.UnixMilli())
	if first != nil {
		return crm.KeyInUseError(c.req.Intent)
	}
	return err // a lookup fails only on corruption, which affects only this request
}

// checkSize refuses an edit that is too large. A push cannot resume within an edit, so long text must not make it
// larger on the wire than any other edit can be.
func (w *writer) checkSize(m *crm.Mutation, encoded []byte) error {
	size, limit := w.sizeWithNumbers(m, encoded), crm.EditLimit(w.view.Schema(), m.Intent, m.Ops)
	limit += len(crm.AppendDefinitions(nil, m.Definitions)) // callers that fill an edit do not count them
	limit = min(limit, crm.MaxMutation-renumberingRoom)
	switch {
	case size > limit:
		message := fmt.Sprintf("the edit is %d bytes, over the limit of %d; split it into smaller edits", size, limit)
		return &crm.Error{Code: crm.CodeTooLarge, Op: m.Intent, Message: message}
	case !syncproto.FitsCompressed(encoded, crm.MaxEdit):
		return &crm.Error{Code: crm.CodeTooLarge, Op: m.Intent, Message: "the text is too long; shorten it, or attach it as a file"}
	}
	return nil
}

// splitError classifies err as a refusal, which fails one request, or a failure, which fails the whole
// group. A corrupt record is a refusal, because the other requests can still read their records.
func splitError(err error) (refusal, failure error) {
	if _, corrupt := errors.AsType[*store.CorruptRecordError](err); corrupt {
		return err, nil
	}
	return nil, err
}

// checkDecodable rejects a mutation that a master could not decode, because it would block all later ones.
// The size limit is checked elsewhere.
func checkDecodable(m *crm.Mutation, encoded []byte) error {
	if len(encoded) > crm.MaxMutation {
		return nil
	}
	if _, err := crm.DecodeMutation(encoded); err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: strings.ToValidUTF8(m.Intent, "?"), Message: "the edit cannot be sent", Err: err}
	}
	return nil
}

// save appends the mutation to the outbox and writes its results to the overlay.
func (w *writer) save(c *commit, m *crm.Mutation, encoded []byte, dec crm.Decision) error {
	chain := crm.Chain(m.Prev, encoded)
	if err := w.j.Append(store.Entry{Seq: m.Seq, SavedAtMillis: c.requestedAt.UnixMilli(), Chain: chain, Bytes: encoded}); err != nil {
		return err
	}
	if err := w.rebaser.Add(m.Seq, dec); err != nil {
		return err
	}
	if err := putIdempotencyKey(w.j, m, c.requestedAt.UnixMilli()); err != nil {
		return err
	}
	if c.extraWrite != nil {
		if err := c.extraWrite(w.j); err != nil {
			return err
		}
	}
	w.identity.NextSeq, w.identity.Chain, w.identity.HLC = m.Seq+1, chain, m.HLC
	w.savedCount++
	w.lowestSeenRev = lowestSeenRevWith(w.lowestSeenRev, m)
	for _, rec := range dec.Writes {
		w.changed = append(w.changed, crm.Change{Entity: rec.Entity, Record: rec.ID, Rev: crm.Pending, Deleted: rec.Deleted})
	}
	c.receipt = crm.Receipt{Node: m.Node, Seq: m.Seq}
	return nil
}

// putIdempotencyKey stores the idempotency key of m, if it has one.
func putIdempotencyKey(j *store.JournalTx, m *crm.Mutation, atMillis int64) error {
	if m.Key == nil {
		return nil
	}
	return j.PutIdempotencyEntry(m.IdempotencyEntry(0, atMillis))
}
