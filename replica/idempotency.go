package replica

import (
	"context"
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Recall returns the record of an idempotency key, or nil if this node has taken no edit with that
// key in the last [crm.KeyTTL]. The edit is durable, and the record has its outcome if the masters
// have decided it. The answer is always the latest, so the last parameter is ignored.
func (r *Replica) Recall(ctx context.Context, id crm.KeyID, _ bool) (k *crm.KeyRecord, err error) {
	err = r.journal.View(func(j *store.JTx) error {
		k, err = j.KeyRecord(id, r.cfg.Now().UnixMilli())
		return err
	})
	if k == nil {
		return nil, r.met(err)
	}
	if err := r.awaitDurable(ctx); err != nil {
		return nil, err
	}
	o, decided, err := r.Outcome(k.Seq)
	if decided {
		k.Outcome = &o
	}
	return k, err
}

// awaitDurable returns nil once everything that the journal shows is durable. Readers see an edit
// while its fsync is under way, and after the fsync has failed.
func (r *Replica) awaitDurable(ctx context.Context) error {
	select {
	case <-r.commits.turn:
		defer func() { r.commits.turn <- struct{}{} }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// Beginning a writable transaction repeats a failed sync.
	err := r.journal.Update(func(*store.JTx) error { return errNothing })
	if errors.Is(err, errNothing) {
		return nil
	}
	return &crm.Error{Code: crm.CodeUnsynced, Op: "replay edit", Message: "the disk has not confirmed the first attempt; retry with the same idempotency key", Err: err}
}

// checkKey refuses a request whose idempotency key an earlier edit holds.
func (w *writer) checkKey(c *commit) error {
	if c.req.Key == nil {
		return nil
	}
	first, err := w.j.KeyRecord(c.req.Key.ID, c.at.UnixMilli())
	if first != nil {
		return crm.KeyInUse(c.req.Intent)
	}
	return err // only damage fails a lookup, and it concerns this request alone
}

// putKey stores the idempotency key of m, if it has one.
func putKey(j *store.JTx, m *crm.Mutation, atMillis int64) error {
	if m.Key == nil {
		return nil
	}
	return j.PutKeyRecord(m.KeyRecord(0, atMillis))
}
