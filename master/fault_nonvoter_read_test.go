package master

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// A leader that is partitioned from the other voters during a leadership transfer must fail verification,
// even if it still reaches a nonvoter.
func TestVerify_NonvoterDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, nil)
		if w.leader().n != 1 {
			if err := w.leader().transferLeadership(t.Context(), serverID(1)); err != nil {
				t.Fatal(err)
			}
			w.waitFor("master 1 to lead", func() bool { return w.leader().n == 1 })
		}
		old, next := w.nodes[1], w.nodes[2]
		w.start(4) // in the same city as master 1
		if err := old.addNonvoter(t.Context(), serverID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		w.mustAgree(1, 2, 3, 4)
		go old.transferLeadership(t.Context(), serverID(2))
		waitForState := func(s raft.RaftState) {
			for next.raft.State() != s {
				time.Sleep(100 * time.Microsecond)
			}
		}
		waitForState(raft.Candidate)
		if err := w.net.Isolate("Paris"); err != nil {
			t.Fatal(err)
		}
		waitForState(raft.Leader)
		c := firstWriter()
		if _, _, err := next.propose(t.Context(), c.push(c.mutation(territoryOp("x")))); err != nil {
			t.Fatal(err)
		}
		if err := old.awaitReadIndex(t.Context()); err == nil {
			t.Error("verify succeeded on a stale leader")
		} else if code := crm.CodeOf(err); code != crm.CodeNoLeader && code != crm.CodeTimeout {
			t.Error(err)
		}
		w.net.HealAll()
	})
}

// With a nonvoter, each read adds a barrier to the log. A read must not rescan the barriers of all earlier
// reads.
func TestVerify_IdleReadsDoNotRescanLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 1, nil)
		w.start(2)
		if err := w.leader().addNonvoter(t.Context(), serverID(2), raftAddress(2)); err != nil {
			t.Fatal(err)
		}
		w.mustAgree(1, 2)
		l := w.leader().raftNode
		log := &countingLog{Store: l.log}
		l.log = log
		for range 50 {
			if err := l.awaitReadIndex(t.Context()); err != nil {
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
