package replica

import (
	"context"
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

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

// awaitDurable returns nil once everything visible in the journal is durable. Readers see an edit while
// its fsync is in progress, and after the fsync has failed.
func (cm *committer) awaitDurable(ctx context.Context) error {
	select {
	case <-cm.queue.writerToken:
		defer func() { cm.queue.writerToken <- struct{}{} }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// Beginning a writable transaction retries an fsync that failed earlier.
	err := cm.files.journal.Update(func(*store.JournalTx) error { return errNothingToWrite })
	if errors.Is(err, errNothingToWrite) {
		return nil
	}
	const message = "the disk has not confirmed the first attempt; retry with the same idempotency key"
	return &crm.Error{Code: crm.CodeUnsynced, Op: "replay edit", Message: message, Err: err}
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

// putIdempotencyKey stores the idempotency key of m, if it has one.
func putIdempotencyKey(j *store.JournalTx, m *crm.Mutation, atMillis int64) error {
	if m.Key == nil {
		return nil
	}
	return j.PutIdempotencyEntry(m.IdempotencyEntry(0, atMillis))
}
