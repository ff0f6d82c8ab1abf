package replica

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/store"
)

// An outbox looks after the pending mutations in the journal. It caches their statistics, and recovers them after a
// failed transaction or corruption.
type outbox struct {
	cfg      *Config
	files    *files
	state    *state
	repairer *repairer
	wake     wakeups

	updateMu sync.Mutex // serializes updates of the statistics, so that the newest values win

	mu                sync.Mutex // protects the fields below; writing them needs updateMu too
	depth             store.Depth
	minPendingSeenRev crm.Rev // lower bound on the nonzero BaseVersion.Rev of pending ops; 0 if none is pending
}

// An Entry is a pending mutation: one made at this node that the masters have not committed yet.
type Entry struct {
	At       time.Time // when it was acknowledged here
	Mutation *crm.Mutation
	Bytes    int // encoded size
}

// Outbox returns the pending mutations in Seq order.
func (r *Replica) Outbox(ctx context.Context) ([]Entry, error) { return r.outbox.entries(ctx) }

// entries implements [Replica.Outbox].
func (ob *outbox) entries(ctx context.Context) ([]Entry, error) {
	var out []Entry
	err := ob.files.journal.View(func(j *store.JournalTx) error {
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

// refreshDepth refreshes the cached size of the outbox.
func (ob *outbox) refreshDepth() error { return ob.cacheDepth((*store.JournalTx).Depth) }

// refreshDepthAfterAppend is like refreshDepth, and does not read the oldest entry again.
func (ob *outbox) refreshDepthAfterAppend() error {
	return ob.cacheDepth(func(j *store.JournalTx) (store.Depth, error) {
		d, err := j.DepthCounters()
		if err != nil || d.Entries == 0 || ob.depth.Entries == 0 {
			return j.Depth()
		}
		d.OldestSavedAtMillis = ob.depth.OldestSavedAtMillis
		return d, nil
	})
}

func (ob *outbox) cacheDepth(read func(*store.JournalTx) (store.Depth, error)) error {
	ob.updateMu.Lock()
	defer ob.updateMu.Unlock()
	var d store.Depth
	err := ob.files.journal.View(func(j *store.JournalTx) (err error) {
		d, err = read(j)
		return err
	})
	if err != nil {
		return err
	}
	ob.mu.Lock()
	ob.depth = d
	if d.Entries == 0 {
		ob.minPendingSeenRev = 0
	}
	ob.mu.Unlock()
	return nil
}

// observeVisibility measures, by the master's clock, how long an edit from another site took to arrive.
func (a *applier) observeVisibility(s crm.Stamp) {
	if s.Node == a.cfg.ID.Node {
		return
	}
	delay := a.cfg.Now().Add(a.state.clockOffset()).Sub(s.HLC.Time())
	meter.Observe(a.cfg.Metrics.visibilityDelay, delay, a.cfg.Tracer.TraceID(tracing.Edit{Node: s.Node, Seq: s.Seq}))
}

// lowestSeenRev returns minPendingSeenRev.
func (ob *outbox) lowestSeenRev() crm.Rev {
	ob.mu.Lock()
	defer ob.mu.Unlock()
	return ob.minPendingSeenRev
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
func (ob *outbox) lowerMinPendingSeenRev(low crm.Rev) {
	ob.updateMu.Lock()
	defer ob.updateMu.Unlock()
	ob.mu.Lock()
	defer ob.mu.Unlock()
	if low > 0 && (ob.minPendingSeenRev == 0 || low < ob.minPendingSeenRev) {
		ob.minPendingSeenRev = low
	}
}

// loadStats initializes the outbox statistics after the journal was opened or repaired.
func (ob *outbox) loadStats() error {
	entries, err := ob.entries(context.Background())
	low := crm.Rev(0)
	for _, e := range entries {
		low = lowestSeenRevWith(low, e.Mutation)
	}
	if err != nil {
		ob.lowerMinPendingSeenRev(1) // unreadable entries may refer to any revision
		return ob.repairer.tolerateCorruption(err)
	}
	ob.lowerMinPendingSeenRev(low)
	return ob.refreshDepth()
}
