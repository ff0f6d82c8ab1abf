package replica

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/store"
)

// An Entry is a pending mutation: one made at this node that the masters have not committed yet.
type Entry struct {
	At       time.Time // when it was acknowledged here
	Mutation *crm.Mutation
	Bytes    int // encoded size
}

// Outbox returns the pending mutations in Seq order.
func (r *Replica) Outbox(ctx context.Context) ([]Entry, error) {
	var out []Entry
	err := r.journal.View(func(j *store.JournalTx) error {
		for e, err := range j.Outbox(0) {
			if err == nil {
				err = ctx.Err()
			}
			if err != nil {
				return err
			}
			if e.Redacted {
				continue // only its sequence number is sent
			}
			m, err := crm.DecodeMutation(e.Bytes)
			if err != nil {
				return err
			}
			out = append(out, Entry{time.UnixMilli(e.SavedAtMillis).UTC(), m, len(e.Bytes)})
		}
		return nil
	})
	return out, err
}

// Await returns the outcome of a local mutation once the masters have committed it and it is visible in
// reads. If ctx ends first, the error has CodeTimeout; the edit is still saved locally and will still be
// sent to the masters.
func (r *Replica) Await(ctx context.Context, seq crm.Seq) (crm.Outcome, error) {
	for {
		stateChanged := r.stateChanged.wait()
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
	seq = r.currentSeq(seq)
	o := crm.Outcome{Node: r.cfg.ID.Node, Seq: seq, Kind: crm.Accepted}
	p := r.position()
	if seq == 0 || seq > p.lastSeq {
		return crm.Outcome{}, false, &crm.Error{Code: crm.CodeNotFound, Op: "read outcome", Message: "this node has no edit with that sequence number"}
	}
	if seq > p.decidedSeq {
		return crm.Outcome{}, false, nil
	}
	err := r.journal.View(func(j *store.JournalTx) error {
		e, _, err := j.Entry(seq)
		if o.Rev = e.Rev; e.Rev == unknownRev {
			o.Rev = 0
		}
		return err
	})
	if err != nil {
		return crm.Outcome{}, false, err
	}
	err = r.base.View(func(tx *store.Tx) error {
		stored, ok, err := tx.Outcome(o.Node, seq)
		if ok {
			o = stored
		}
		return err
	})
	return o, err == nil, err
}

// refreshOutboxDepth refreshes the cached size of the outbox.
func (r *Replica) refreshOutboxDepth() error { return r.cacheOutboxDepth((*store.JournalTx).Depth) }

// refreshOutboxDepthAfterAppend is like refreshOutboxDepth, and does not read the oldest entry again.
func (r *Replica) refreshOutboxDepthAfterAppend() error {
	return r.cacheOutboxDepth(func(j *store.JournalTx) (store.Depth, error) {
		d, err := j.DepthCounters()
		if err != nil || d.Entries == 0 || r.outboxDepth.Entries == 0 {
			return j.Depth()
		}
		d.OldestSavedAtMillis = r.outboxDepth.OldestSavedAtMillis
		return d, nil
	})
}

func (r *Replica) cacheOutboxDepth(read func(*store.JournalTx) (store.Depth, error)) error {
	r.outboxDepthMu.Lock()
	defer r.outboxDepthMu.Unlock()
	var d store.Depth
	err := r.journal.View(func(j *store.JournalTx) (err error) {
		d, err = read(j)
		return err
	})
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.outboxDepth = d
	if d.Entries == 0 {
		r.minPendingSeenRev = 0
	}
	r.mu.Unlock()
	return nil
}

// observeVisibility measures, by the master's clock, how long an edit from another site took to arrive.
func (r *Replica) observeVisibility(s crm.Stamp) {
	if s.Node == r.cfg.ID.Node {
		return
	}
	r.mu.Lock()
	offset := r.link.clockOffset
	r.mu.Unlock()
	meter.Observe(r.cfg.Metrics.visibilityDelay, r.cfg.Now().Add(offset).Sub(s.HLC.Time()), r.cfg.Tracer.TraceID(tracing.Edit{Node: s.Node, Seq: s.Seq}))
}

// lowestSeenRevWith returns the minimum of low and the base revisions of m's ops. A value of 0, in low or in
// the result, means no revision.
func lowestSeenRevWith(low crm.Rev, m *crm.Mutation) crm.Rev {
	for _, op := range m.Ops {
		if rev := op.BaseVersion.Rev; op.Kind != crm.OpCreate && rev > 0 && (low == 0 || rev < low) {
			low = rev
		}
	}
	return low
}

// lowerMinPendingSeenRev lowers minPendingSeenRev to low, a revision that a pending op may refer to. It
// ignores 0.
func (r *Replica) lowerMinPendingSeenRev(low crm.Rev) {
	r.outboxDepthMu.Lock()
	defer r.outboxDepthMu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if low > 0 && (r.minPendingSeenRev == 0 || low < r.minPendingSeenRev) {
		r.minPendingSeenRev = low
	}
}

// loadOutboxStats initializes the outbox statistics after the journal was opened or repaired.
func (r *Replica) loadOutboxStats() error {
	entries, err := r.Outbox(context.Background())
	low := crm.Rev(0)
	for _, e := range entries {
		low = lowestSeenRevWith(low, e.Mutation)
	}
	if err != nil {
		r.lowerMinPendingSeenRev(1) // unreadable entries may refer to any revision
		return r.tolerateCorruption(err)
	}
	r.lowerMinPendingSeenRev(low)
	return r.refreshOutboxDepth()
}
