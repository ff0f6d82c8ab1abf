package replica

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Commit saves an edit. When it returns a Receipt, the edit is fsynced locally, is visible to readers of
// this node, and will be decided by a master exactly once. A document number left empty in a new record is
// assigned here, from the site's series.
//
// The error is a *crm.Error with one of these codes:
//
//   - the code of the rule that the edit violates, validated as the master will but against local data;
//   - disk_full or another store code;
//   - too_large if the edit exceeds crm.EditLimit, or crm.MaxEdit when it is compressed;
//   - unavailable if the node has no data yet, or if ctx ends before the edit is written.
//
// After an error nothing was saved, with one exception. Code unsynced means that fsync failed: readers see
// the edit, but a crash may lose it until a later edit is acknowledged.
func (r *Replica) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	return r.committer.commit(ctx, req, nil)
}

// Try is a dry run of Commit. It returns the decision without saving anything or assigning document
// numbers. It returns the same errors as Commit.
func (r *Replica) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	if err := r.state.ready(); err != nil {
		return dec, err
	}
	err = r.files.viewBoth(func(j *store.JournalTx, tx *store.Tx) error {
		w, err := r.committer.newWriter(j, tx)
		if err != nil {
			return err
		}
		result, refusal, failure := w.evaluate(req)
		dec = result.decision
		return cmp.Or(failure, refusal)
	})
	return dec, r.repairer.handleCorruption(err)
}

// Recall returns the record of an idempotency key, or nil if this node has saved no edit with that key in
// the last [crm.IdempotencyKeyTTL]. The edit is durable, and the record has its outcome if the masters have decided
// it. The result is always current, so the last parameter is ignored.
func (r *Replica) Recall(ctx context.Context, id crm.KeyID, _ bool) (k *crm.IdempotencyEntry, err error) {
	err = r.files.journal.View(func(j *store.JournalTx) error {
		k, err = j.IdempotencyEntry(id, r.cfg.Now().UnixMilli())
		return err
	})
	if k == nil {
		return nil, r.repairer.handleCorruption(err)
	}
	if err := r.committer.awaitDurable(ctx); err != nil {
		return nil, err
	}
	o, decided, err := r.Outcome(k.Seq)
	if decided {
		k.Outcome = &o
	}
	return k, err
}

// Await returns the outcome of a local mutation once the masters have committed it and it is visible in
// reads. If ctx ends first, the error has CodeTimeout; the edit is still saved locally and will still be
// sent to the masters.
func (r *Replica) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	for {
		stateChanged := r.state.changed.wait()
		o, ok, err := r.Outcome(seq)
		if ok || err != nil {
			return o, err
		}
		select {
		case <-stateChanged:
		case <-ctx.Done():
			const message = "the edit is saved locally, but the masters have not committed it yet"
			return o, &crm.Error{Code: crm.CodeTimeout, Op: "wait for the commit", Message: message, Err: ctx.Err()}
		}
	}
}

// Outcome returns the outcome of a local mutation, and whether the masters have committed it. If the outcome
// is Accepted, Rev is only an upper bound on the revision of the commit, or 0 if that is no longer known.
// The error has CodeNotFound if seq was never assigned. After a disk rollback, a seq from an earlier process
// may refer to a different edit.
func (r *Replica) Outcome(seq crm.Seq) (crm.Outcome, bool, error) {
	seq = r.state.currentSeq(seq)
	o := crm.Outcome{Node: r.cfg.ID.Node, Seq: seq, Kind: crm.Accepted}
	p := r.state.position()
	if seq == 0 || seq > p.lastSeq {
		return crm.Outcome{}, false, &crm.Error{Code: crm.CodeNotFound, Op: "read outcome", Message: "this node has no edit with that sequence number"}
	}
	if seq > p.decidedSeq {
		return crm.Outcome{}, false, nil
	}
	err := r.files.journal.View(func(j *store.JournalTx) error {
		e, _, err := j.Entry(seq)
		if o.Rev = e.Rev; e.Rev == unknownRev {
			o.Rev = 0
		}
		return err
	})
	if err != nil {
		return crm.Outcome{}, false, err
	}
	err = r.files.base.View(func(tx *store.Tx) error {
		stored, ok, err := tx.Outcome(o.Node, seq)
		if ok {
			o = stored
		}
		return err
	})
	return o, err == nil, err
}

// Outbox returns the pending mutations in Seq order.
func (r *Replica) Outbox(ctx context.Context) ([]Entry, error) { return r.outbox.entries(ctx) }
