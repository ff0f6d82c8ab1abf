package raftnode

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// With a slow disk, the pause between commits is at most CommitEvery for interactive use, and at most
// maxBacklogPause during a backlog.
func TestCommitPause(t *testing.T) {
	f := &raftFSM{commitEvery: 20 * time.Millisecond}
	for _, c := range []struct {
		took    time.Duration
		decided crm.Rev
		want    time.Duration
	}{
		{time.Millisecond, 1, 4 * time.Millisecond},
		{50 * time.Millisecond, backlogThreshold - 1, 20 * time.Millisecond},
		{50 * time.Millisecond, backlogThreshold, 200 * time.Millisecond},
		{time.Second, backlogThreshold, maxBacklogPause},
	} {
		if got := f.commitPause(c.took, c.decided); got != c.want {
			t.Errorf("pause(%v, %d) = %v, want %v", c.took, c.decided, got, c.want)
		}
	}
}
