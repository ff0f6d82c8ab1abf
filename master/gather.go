package master

import (
	"context"
	"time"
)

const (
	// maxGatherDelay is the longest that an edit waits for others to join its batch.
	maxGatherDelay = 4 * time.Millisecond
	// maxGatherOps is the size above which an edit is worth a Raft round by itself.
	maxGatherOps = 16
)

// gather waits until every other call of Commit has queued its edit or returned, like PostgreSQL's commit_delay. A
// lone caller does not wait.
//
// A Raft round costs every master two syncs, whatever the size of the batch. Under load, the first edit to arrive
// would take a round by itself, while the others, which are being validated, wait for the next.
func (c *committer) gather(ctx context.Context, first *commitRequest) {
	if c.allQueued() || len(first.request.Ops) > maxGatherOps {
		return
	}
	timeout := time.NewTimer(maxGatherDelay)
	defer timeout.Stop()
	for !c.allQueued() {
		select {
		case <-c.gathered:
		case <-timeout.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// allQueued reports whether all callers but one, whose request the committer holds, are in the queue.
func (c *committer) allQueued() bool { return int64(len(c.queue))+1 >= c.callers.Load() }

// wakeGather is called after a caller has queued its edit or returned.
func (c *committer) wakeGather() {
	if !c.allQueued() {
		return
	}
	select {
	case c.gathered <- struct{}{}:
	default:
	}
}

// enter counts a call of Commit, until it calls leave.
func (c *committer) enter() { c.callers.Add(1) }

func (c *committer) leave() {
	c.callers.Add(-1)
	c.wakeGather()
}
