package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// A leader that is partitioned from the other voters during a leadership transfer must fail verification,
// even if it still reaches a nonvoter.
func TestVerify_NonvoterDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, nil)
		if g.leader().n != 1 {
			if err := g.leader().TransferLeadership(t.Context(), ServerID(1)); err != nil {
				t.Fatal(err)
			}
			g.waitFor("master 1 to lead", func() bool { return g.leader().n == 1 })
		}
		old, next := g.nodes[1], g.nodes[2]
		g.start(4) // in the same city as master 1
		if err := old.AddNonvoter(t.Context(), ServerID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		g.mustAgree(1, 2, 3, 4)
		go func() { _ = old.TransferLeadership(t.Context(), ServerID(2)) }()
		waitForState := func(s raft.RaftState) {
			for next.raft.State() != s {
				time.Sleep(100 * time.Microsecond)
			}
		}
		waitForState(raft.Candidate)
		if err := g.net.Isolate("Paris"); err != nil {
			t.Fatal(err)
		}
		waitForState(raft.Leader)
		c := edittest.FirstWriter()
		if _, _, err := next.Propose(t.Context(), fsmtest.Push(c, c.Mutation(edittest.TerritoryOp("x")))); err != nil {
			t.Fatal(err)
		}
		if err := old.AwaitReadIndex(t.Context()); err == nil {
			t.Error("verify succeeded on a stale leader")
		} else if code := crm.CodeOf(err); code != crm.CodeNoLeader && code != crm.CodeTimeout {
			t.Error(err)
		}
		g.net.HealAll()
	})
}

// With a nonvoter, each read adds a barrier to the log. A read must not rescan the barriers of all earlier
// reads.
func TestVerify_IdleReadsDoNotRescanLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 1, nil)
		g.start(2)
		if err := g.leader().AddNonvoter(t.Context(), ServerID(2), raftAddress(2)); err != nil {
			t.Fatal(err)
		}
		g.mustAgree(1, 2)
		l := g.leader().Node
		log := &countingLog{Store: l.log}
		l.log = log
		for range 50 {
			if err := l.AwaitReadIndex(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if log.read > 50*5 {
			t.Errorf("50 reads scanned %d log entries", log.read)
		}
		l.log = log.Store
	})
}

// A countingLog counts the entries read from a log.
type countingLog struct {
	raftlog.Store
	read int
}

func (c *countingLog) GetLog(index uint64, e *raft.Log) error {
	c.read++
	return c.Store.GetLog(index, e)
}
