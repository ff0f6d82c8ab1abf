package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/edittest"
)

// A master that reads its commit index as a follower, and is elected before it confirms leadership, must
// not treat that index as current.
func TestVerify_RejectsIndexReadAsFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 1, "a")
		g.converge(1, 2, 3)
		old := g.leader()
		next := g.nodes[old.n%3+1]
		term, at, err := next.commitIndex(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		g.mustCreateTerritories(c, 3, "b")
		if err := old.TransferLeadership(t.Context(), ServerID(crm.NodeID(next.n))); err != nil {
			t.Fatal(err)
		}
		g.waitFor("the follower to become leader", func() bool { return g.leader().n == next.n })
		if err := next.AwaitReadIndex(t.Context()); err != nil {
			t.Errorf("verify on the new leader: %v", err)
		}
		if now := next.raft.CommitIndex(); now <= at+1 {
			t.Fatalf("the index was %d and is %d: nothing was committed in between", at, now)
		}
		if err := next.wrapError("verify leader", next.confirmLeadership(t.Context(), term)); crm.CodeOf(err) != crm.CodeNoLeader {
			t.Errorf("confirm with a follower's term: got %v, want no_leader", err)
		}
	})
}

// In a two-master cluster, the unresponsive master is removed while the other one is verifying its
// leadership.
func TestVerify_ReturnsWhenMasterIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 2, nil)
		old := g.leader()
		unresponsive := g.nodes[3-old.n]
		g.kill(unresponsive)
		ended := make(chan error, 1)
		go func() { ended <- old.confirmLeadership(t.Context(), old.raft.CurrentTerm()) }()
		synctest.Wait()
		removal := old.RemoveServer(t.Context(), ServerID(crm.NodeID(unresponsive.n)))
		select {
		case err := <-ended:
			t.Logf("verification: %v; removal: %v", err, removal)
		case <-time.After(time.Minute):
			_ = old.raft.Shutdown().Error() // otherwise close would block too
			t.Error("verification is still waiting for a removed master")
		}
	})
}
