package raftnode

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// commitNoticeDelay is how long the leader waits for another entry before it appends a barrier.
const commitNoticeDelay = 2 * time.Millisecond

// ScheduleCommitNotice makes the followers apply the committed entries soon; see commitNoticeLoop.
func (rn *Node) ScheduleCommitNotice() {
	if len(rn.fsm.Committed().RaftConfig.Servers) < 2 {
		return
	}
	index := rn.LastIndex() // entries that are already in the log may have been sent before the commit
	for {
		select {
		case rn.committedEdits <- index:
			return
		case queued := <-rn.committedEdits:
			index = max(index, queued)
		}
	}
}

// commitNoticeLoop appends a barrier after edits are committed, unless another entry is appended promptly, or more
// edits are in flight and will schedule their own notice.
//
// A follower learns that an entry is committed only with the next entry, or after one to two times Raft's
// CommitTimeout. Without the barrier, an edit made at a follower, or at a branch that it serves, would wait that long.
func (rn *Node) commitNoticeLoop(ctx context.Context) {
	var index uint64
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case committed := <-rn.committedEdits:
			index, due = max(index, committed), time.After(commitNoticeDelay)
		case <-due:
			if rn.raft.LastIndex() == index && rn.pushesInFlight.Load() == 0 {
				// A failure only delays the followers.
				_, _ = await(ctx, rn, func() raft.Future { return rn.raft.Barrier(proposeTimeout) })
			}
		}
	}
}
