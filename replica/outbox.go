package replica

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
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

// backdate implements [Replica.BackdateEdits].
func (ob *outbox) backdate(step time.Duration) error {
	var changed int
	err := ob.files.journal.Update(func(j *store.JournalTx) (err error) {
		changed, err = j.Backdate(ob.cfg.Now().UnixMilli(), step.Milliseconds())
		return err
	})
	if err != nil || changed == 0 {
		return err
	}
	ob.files.historyVersion.Add(1)
	return ob.refreshDepth()
}

// Backdating returns how far [Replica.BackdateEdits] has moved e before the timestamp in its mutation, which is part of the
// hash chain and cannot change. It returns 0 for a redacted entry.
func Backdating(e store.Entry) time.Duration {
	if m, err := crm.DecodeMutation(e.Bytes); err == nil {
		if d := m.HLC.Time().Sub(time.UnixMilli(e.SavedAtMillis)); d > crm.MaxClockError {
			return d.Round(time.Second) // so that consecutive edits share a push
		}
	}
	return 0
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

// reconcile makes the journal consistent with the base after a failed or missing journal transaction, as
// recover does after a crash.
func (ob *outbox) reconcile() error {
	served := ob.state.position()
	var p position
	err := ob.files.base.View(func(tx *store.Tx) (err error) {
		p, err = readPosition(tx)
		return err
	})
	if err != nil {
		return err
	}
	samePosition := p.rev == served.rev && p.decidedSeq == served.decidedSeq && p.isSwitching() == served.isSwitching()
	if samePosition && !ob.files.isOverlayStale() && !ob.files.barrier.isJournalBehind() {
		return nil
	}
	_, err = ob.files.rebase(nil)
	if err := ob.repairer.tolerateCorruption(err); err != nil {
		return err
	}
	ob.state.updatePosition(func(current *position) {
		if p.lastSeq = current.lastSeq; p.timeline != current.timeline || p.rev > current.rev || p.isSwitching() != current.isSwitching() {
			*current = p
		}
	})
	return ob.repairer.tolerateCorruption(ob.refreshDepth())
}
