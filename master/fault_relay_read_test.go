package master

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// TestVerify_ARelayDoesNotCount: a leader that was cut off from the other voters
// while it handed over, and still has a follower without a vote, does not lead.
func TestVerify_ARelayDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLab(t, 3, nil)
		if w.leader().n != 1 {
			if err := w.leader().transfer(t.Context(), serverID(1)); err != nil {
				t.Fatal(err)
			}
			w.waitFor("master 1 to lead", func() bool { return w.leader().n == 1 })
		}
		old, next := w.ledgers[1], w.ledgers[2]
		w.start(4) // in the city of master 1
		if err := old.addNonvoter(t.Context(), serverID(4), raftAddress(4)); err != nil {
			t.Fatal(err)
		}
		w.mustAgree(1, 2, 3, 4)
		go old.transfer(t.Context(), serverID(2))
		until := func(s raft.RaftState) {
			for next.raft.State() != s {
				time.Sleep(100 * time.Microsecond)
			}
		}
		until(raft.Candidate)
		if err := w.net.Isolate("Paris"); err != nil {
			t.Fatal(err)
		}
		until(raft.Leader)
		c := first()
		if _, _, err := next.propose(t.Context(), c.push(c.mutation(territoryOp("x")))); err != nil {
			t.Fatal(err)
		}
		if err := old.verify(t.Context()); err == nil {
			t.Error("it says that it leads, and lacks what was decided")
		} else if code := crm.CodeOf(err); code != crm.CodeNoLeader && code != crm.CodeTimeout {
			t.Error(err)
		}
		w.net.HealAll()
	})
}

// TestVerify_ReadsWhileNothingIsDecided: with a relay each read leaves a barrier in the
// log, and does not go through those of all reads before.
func TestVerify_ReadsWhileNothingIsDecided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLab(t, 1, nil)
		w.start(2)
		if err := w.leader().addNonvoter(t.Context(), serverID(2), raftAddress(2)); err != nil {
			t.Fatal(err)
		}
		w.mustAgree(1, 2)
		l := w.leader().ledger
		log := &countedLog{Store: l.log}
		l.log = log
		for range 50 {
			if err := l.verify(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if log.read > 50*5 {
			t.Errorf("50 reads took %d entries of the log", log.read)
		}
		l.log = log.Store
	})
}

// A countedLog counts what is read of a log.
type countedLog struct {
	raftlog.Store
	read int
}

func (c *countedLog) GetLog(index uint64, e *raft.Log) error {
	c.read++
	return c.Store.GetLog(index, e)
}
