package raftnode

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// commitNoticeDelay is how long the leader waits for another entry before it appends a barrier.
const commitNoticeDelay = 2 * time.Millisecond

// ScheduleCommitNotice makes the followers apply a committed entry soon; see commitNoticeLoop.
func (rn *Node) ScheduleCommitNotice(index uint64) {
	if len(rn.fsm.Committed().RaftConfig.Servers) < 2 {
		return
	}
	for {
		select {
		case rn.committedEdits <- index:
			return
		case queued := <-rn.committedEdits:
			index = max(index, queued)
		}
	}
}

// commitNoticeLoop appends a barrier after an entry with edits, unless another entry follows it promptly.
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
			if rn.raft.LastIndex() == index {
				// A failure only delays the followers.
				_, _ = await(ctx, rn, func() raft.Future { return rn.raft.Barrier(proposeTimeout) })
			}
		}
	}
}
