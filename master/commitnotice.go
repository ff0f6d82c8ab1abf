package master

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// commitNoticeDelay is how long the leader waits for another entry before it appends a barrier.
const commitNoticeDelay = 2 * time.Millisecond

// scheduleCommitNotice makes the followers apply a committed entry soon; see commitNoticeLoop.
func (l *raftNode) scheduleCommitNotice(index uint64) {
	if len(l.fsm.published().servers.Servers) < 2 {
		return
	}
	for {
		select {
		case l.committedEdits <- index:
			return
		case queued := <-l.committedEdits:
			index = max(index, queued)
		}
	}
}

// commitNoticeLoop appends a barrier after an entry with edits, unless another entry follows it promptly.
//
// A follower learns that an entry is committed only with the next entry, or after one to two times Raft's
// CommitTimeout. Without the barrier, an edit made at a follower, or at a branch that it serves, would wait that long.
func (l *raftNode) commitNoticeLoop(ctx context.Context) {
	var index uint64
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case committed := <-l.committedEdits:
			index, due = max(index, committed), time.After(commitNoticeDelay)
		case <-due:
			if l.raft.LastIndex() == index {
				// A failure only delays the followers.
				_, _ = await(ctx, l, func() raft.Future { return l.raft.Barrier(proposeTimeout) })
			}
		}
	}
}
