package syncserver_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Without a leader, a lagging master rejects a replica that is ahead of it, because its Welcome would
// carry a stale LastSeq.
func TestNodeStatus_EvaluateLocallyRejectsReplicaAhead(t *testing.T) {
	s := syncserver.NodeStatus{Timeline: 1, Head: 205, Admitted: true, State: store.NodeState{Node: 4, Incarnation: 1, LastSeq: 31}}
	for _, c := range []struct {
		cursor, staged crm.Rev
		want           crm.Code
	}{{205, 0, ""}, {252, 0, crm.CodeStale}, {200, 205, ""}, {200, 206, crm.CodeStale}} {
		h := &syncproto.Hello{Node: 4, Incarnation: 1, NextSeq: 44, Timeline: 1, Cursor: c.cursor, Staged: syncproto.Checkpoint{AsOf: c.staged}}
		if f, err := s.EvaluateLocally(h); crm.CodeOf(err) != c.want || (f == nil) != (err != nil) {
			t.Errorf("at rev %d, staged %d: %+v, %v, want code %q", c.cursor, c.staged, f, err, c.want)
		}
	}
}
