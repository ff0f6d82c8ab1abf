package sim

import (
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// mustSimulation returns a bootstrapped cluster with running masters.
func mustSimulation(t *testing.T, seed uint64) *simulation {
	t.Helper()
	sim, err := mustTemplate(t).newSimulation(seed, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := sim.finish(); err != nil {
			t.Error(err)
		}
		if sim.failure != nil {
			t.Error(sim.failure)
		}
	})
	for _, m := range sim.masters {
		sim.start(m.node)
	}
	sim.raftLog.Elect(sim.masters[0])
	sim.run(time.Second)
	return sim
}

// A proposalResult records the calls of a proposer's callback.
type proposalResult struct {
	calls  int
	result fsm.ApplyResult
	index  uint64
	err    error
}

func (sim *simulation) propose(m *masterNode) *proposalResult {
	p := &proposalResult{}
	sim.raftLog.Propose(m, fsm.ReportsEntry{}, func(v fsm.ApplyResult, index uint64, err error) {
		p.calls++
		p.result, p.index, p.err = v, index, err
	})
	return p
}

func TestRaftLog_ProposalFaults(t *testing.T) {
	for _, tc := range []struct {
		proposalFault proposalFault
		entries       int
		unknown       bool
	}{
		{proposalOK, 1, false}, {proposalDuplicated, 2, false}, {proposalLost, 0, true}, {proposalAmbiguous, 1, true}, {proposalDelayed, 1, false},
	} {
		sim := mustSimulation(t, 1)
		before := len(sim.raftLog.entries)
		sim.raftLog.faults = []proposalFault{tc.proposalFault}
		p := sim.propose(sim.masters[0])
		sim.run(sim.scheduler.now + time.Minute)
		if got := len(sim.raftLog.entries) - before; got != tc.entries {
			t.Errorf("%q: %d entries are in the log, want %d", tc.proposalFault, got, tc.entries)
		}
		if p.calls != 1 || errors.Is(p.err, syncserver.ErrOutcomeUnknown) != tc.unknown {
			t.Errorf("%q: the proposer got %d callbacks, error %v", tc.proposalFault, p.calls, p.err)
		}
		for _, m := range sim.masters {
			if m.fsm.Applied() != uint64(len(sim.raftLog.entries)) {
				t.Errorf("%q: %s has committed %d of %d", tc.proposalFault, m.name, m.fsm.Applied(), len(sim.raftLog.entries))
			}
		}
	}
}

func TestRaftLog_OnlyTheLeaderProposes(t *testing.T) {
	sim := mustSimulation(t, 1)
	p := sim.propose(sim.masters[1])
	sim.run(sim.scheduler.now + time.Second)
	if p.calls != 1 || crm.CodeOf(p.err) != crm.CodeNoLeader || errors.Is(p.err, syncserver.ErrOutcomeUnknown) {
		t.Errorf("a follower got %d callbacks, error %v", p.calls, p.err)
	}
}

func TestRaftLog_NoCommitWithoutMajority(t *testing.T) {
	sim := mustSimulation(t, 1)
	before := len(sim.raftLog.entries)
	leader := sim.masters[0]
	for _, m := range sim.masters[1:] {
		sim.net.Cut(leader.name, m.name)
		sim.net.Cut(m.name, leader.name)
	}
	p := sim.propose(leader)
	if sim.run(sim.scheduler.now + electionTimeout/2); p.calls > 0 || len(sim.raftLog.entries) > before {
		t.Errorf("a partitioned leader committed a proposal: %+v", p)
	}
	sim.raftLog.ScheduleLeaderCheck()
	sim.run(sim.scheduler.now + 10*time.Second)
	if sim.raftLog.leader == leader || sim.raftLog.leader == nil {
		t.Fatalf("leader is %v, want a new leader", sim.raftLog.leader)
	}
	if p.calls != 1 || !errors.Is(p.err, syncserver.ErrOutcomeUnknown) {
		t.Errorf("the old leader's proposer got %d callbacks, error %v", p.calls, p.err)
	}
	sim.propose(sim.raftLog.leader)
	sim.run(sim.scheduler.now + time.Second)
	last := uint64(len(sim.raftLog.entries))
	if leader.fsm.Applied() >= last {
		t.Error("the partitioned master applied the new entry")
	}
	for _, m := range sim.masters[1:] {
		sim.net.Heal(leader.name, m.name)
		sim.net.Heal(m.name, leader.name)
	}
	sim.run(sim.scheduler.now + time.Second)
	if leader.fsm.Applied() != last {
		t.Errorf("the old leader has committed %d of %d", leader.fsm.Applied(), last)
	}
}

func TestRaftLog_NoLeaderWithoutMajority(t *testing.T) {
	sim := mustSimulation(t, 1)
	for _, m := range sim.masters[:2] {
		sim.crash(m.node, "a kill", true)
	}
	sim.run(sim.scheduler.now + 10*time.Second)
	if sim.raftLog.leader != nil {
		t.Fatalf("%s is the leader without a majority", sim.raftLog.leader.name)
	}
	for _, m := range sim.masters {
		sim.start(m.node)
	}
	sim.run(sim.scheduler.now + 10*time.Second)
	if sim.raftLog.leader == nil {
		t.Error("no leader with all three masters up")
	}
}

// A master that crashes between applying an entry and flushing it replays the entry.
func TestMaster_ReplaysUnflushedEntries(t *testing.T) {
	sim := mustSimulation(t, 1)
	m := sim.masters[2]
	sim.propose(sim.masters[0]) // the first entry starts the write-ahead log before it is applied
	sim.run(sim.scheduler.now + time.Second)
	m.disk.crashPoint = &crashPoint{mode: dieBefore}
	sim.propose(sim.masters[0])
	sim.run(sim.scheduler.now + time.Second)
	last := uint64(len(sim.raftLog.entries))
	if m.up || m.appliedIndex != last {
		t.Fatalf("m3: got up=%v at entry %d, want a crash at entry %d", m.up, m.appliedIndex, last)
	}
	sim.start(m.node)
	if m.fsm.Applied() == last {
		t.Fatal("an unflushed entry survived the power loss")
	}
	sim.run(sim.scheduler.now + time.Second)
	if m.fsm.Applied() != last {
		t.Errorf("m3 has replayed up to %d of %d", m.fsm.Applied(), last)
	}
}

// The lowest revision that the authors of a branch's pending edits had seen limits trimming only from the
// log entry that reports it onward.
func TestNeeds_PendingEdits(t *testing.T) {
	sim := mustSimulation(t, 1)
	b := sim.branches[0]
	sim.start(b.node)
	before, cursor := uint64(len(sim.raftLog.entries)), b.position.Rev
	entry := fsm.ReportsEntry{Reports: []fsm.NodeReport{{Node: b.id, Cursor: cursor, MinPendingSeenRev: 5}}}
	sim.raftLog.Propose(sim.raftLog.leader, entry, func(fsm.ApplyResult, uint64, error) {})
	sim.run(sim.scheduler.now + time.Second)
	if got := sim.trimAt(0, before).Needs[b.id]; got != cursor {
		t.Errorf("trim limit before the report: got rev %d, want %d", got, cursor)
	}
	if got := sim.trimAt(0, before+1).Needs[b.id]; got != 5 {
		t.Errorf("trim limit after the report: got rev %d, want 5", got)
	}
}
