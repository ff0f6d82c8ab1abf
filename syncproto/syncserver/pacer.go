package syncserver

import (
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

const (
	minPacedOps = 100
	maxPacedOps = 60_000 // after two minutes without a batch, a replica reports that its sync has stalled
	pausePerOp  = time.Millisecond
	// maxDelay is the longest that a pause delays anything but the confirmation of the replica's own edits.
	maxDelay = 10 * time.Second
)

// A pacer spaces the batches for a replica that is uploading a backlog. The replica may decide all its pending edits
// again after each final batch, so one batch per push would make the cost of the upload quadratic. A pacer is safe for
// concurrent use.
type pacer struct {
	mu         sync.Mutex
	backlogEnd crm.Seq // the end of the outbox when it last did not fit in a push
	opsPerEdit int     // the average of the last push, as an estimate for the edits that follow
}

// recordPush records a push whose mutations have the given total of ops.
func (p *pacer) recordPush(push *syncproto.Push, ops int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opsPerEdit = max(1, ops/max(1, len(push.Mutations)))
	if push.Remaining > 0 {
		p.backlogEnd = outboxEnd(push.First, push.Mutations, push.Remaining)
	}
}

// pause returns the time after a batch that confirms the edits up to decided: pausePerOp for each remaining op, up to
// maxPacedOps. It is 0 unless more than minPacedOps remain.
func (p *pacer) pause(decided crm.Seq) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	edits := min(p.backlogEnd-min(decided, p.backlogEnd), maxPacedOps)
	if ops := min(int64(edits)*int64(p.opsPerEdit), maxPacedOps); ops > minPacedOps {
		return time.Duration(ops) * pausePerOp
	}
	return 0
}

// confirmsFew reports whether the edits after confirmed and up to decided are less than a fifth of the backlog. All batches
// that confirm more leave a total of at most four times the backlog pending.
func (p *pacer) confirmsFew(confirmed, decided crm.Seq) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return confirmed+5*(decided-confirmed) < p.backlogEnd
}

// onlyConfirms reports whether all that happened to the replica's data after revision since is that its own edits were
// accepted. Any change to shared records counts as more, because they include users, permissions and grants.
func (f *Feed) onlyConfirms(tx *store.Tx, since crm.Rev) (bool, error) {
	if f.downstream.isRelay { // its edits are new to the replicas behind it
		return false, nil
	}
	for _, err := range tx.Outcomes(f.node, f.sentDecidedSeq) {
		return false, err
	}
	byOther := func(c crm.Cell) bool { return c.Stamp.Rev > since && c.Stamp.Node != f.node && !c.Stamp.Derived() }
	for _, t := range sortedKeys(f.territories) {
		for entry, err := range tx.Feed(t, since) {
			if err != nil || t == crm.Shared || entry.MovedOut {
				return false, err
			}
			r, err := tx.Record(entry.Entity, entry.ID)
			if r == nil || r.Stamp.Node != f.node || slices.ContainsFunc(r.Cells, byOther) {
				return false, err
			}
		}
	}
	return true, nil
}
