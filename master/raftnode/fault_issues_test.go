package raftnode

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/simnet"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// The tests in this file check the masters against open hashicorp/raft issues. Each is named after the
// issue number.

// city returns the location of a raftGroup node.
func city(n int) string { return []string{"Frankfurt", "Paris", "Amsterdam"}[n%3] }

// This test injects the effect of issue 695; TestIssue695_NewTermHeartbeatIsSerialized reproduces the
// cause. One voter has a different log entry at one index, or a database that looks as if it had applied
// one. That voter must stop within one comparison interval, keep its files and refuse to restart, while
// the others continue.
func TestIssue695_DivergedMasterStops(t *testing.T) {
	for _, onLeader := range []bool{true, false} {
		for _, log := range []bool{true, false} {
			t.Run(fmt.Sprintf("leads=%v,log=%v", onLeader, log), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { stopDivergedMaster(t, onLeader, log) })
			})
		}
	}
}

func stopDivergedMaster(t *testing.T, onLeader, log bool) {
	const interval = 10 * time.Second
	g := newFaultGroup(t, faultOptions{edit: func(_ int, c *Config) { c.CheckpointInterval = interval }})
	diverged := g.leader()
	if !onLeader {
		diverged = g.nodes[diverged.n%3+1]
	}
	g.converge(1, 2, 3)
	since := time.Now()
	if !log {
		tamper(t, diverged)
	} else {
		var once sync.Once
		other := fsmtest.Encode(t, fsm.TrimEntry{Rev: 1})
		g.disks[diverged.n].SetEntryModifier(func(l *raft.Log) {
			e, _ := fsm.DecodeEntry(l.Data) // nil for the entries of Raft itself
			if _, isPush := e.(fsm.PushEntry); isPush {
				once.Do(func() { l.Data = other })
			}
		})
	}
	pause := 200 * time.Millisecond
	if testing.Short() {
		pause = time.Second
	}
	stop := g.startWorkers(pause)
	defer stop()
	g.waitFor("the diverged master to stop", func() bool { return len(diverged.failures()) > 0 })
	if took := time.Since(since); took > interval+2*pollTick+pollTimeout {
		t.Errorf("it took %v to find the difference; masters compare every %v", took, interval)
	}
	g.waitFor("another leader", func() bool {
		id, _, self := diverged.Leader()
		return !self && id != "" && id != diverged.cfg.ID
	})
	g.wantQuarantined(diverged.n)
	time.Sleep(2 * interval)
	stop()
	var others []int
	for n, l := range g.nodes {
		if errs := l.failures(); n != diverged.n {
			others = append(others, n)
			if len(errs) > 0 {
				t.Errorf("healthy master %d failed: %v", n, errs)
			}
		}
	}
	delete(g.nodes, diverged.n)
	g.check(others...)
}

// wantQuarantined kills a quarantined master and checks that it keeps its files and refuses to restart.
func (g *faultGroup) wantQuarantined(n int) {
	g.t.Helper()
	l := g.nodes[n]
	if errs := l.failures(); len(errs) != 1 || !NeedsQuarantine(errs[0]) {
		g.t.Fatalf("master %d stopped with %v, want one quarantine error", n, errs)
	}
	g.crash(n, true)
	l.host = l.host.Revive()
	for range 2 {
		_, err := Open(g.config(l))
		if crm.CodeOf(err) != CodeQuarantined || !strings.Contains(err.Error(), fmt.Sprintf("node remove %s`", ServerID(crm.NodeID(n)))) {
			g.t.Errorf("restart of master %d: got %v, want a quarantine error", n, err)
		}
	}
	if _, err := os.Stat(l.dir + "/master.db"); err != nil {
		g.t.Error(err)
	}
}

// A leader with a stalled disk keeps sending heartbeats, so no other master takes over and nothing commits
// until the watchdog stops it.
func TestIssue503_LeaderWithStalledDiskStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFaultGroup(t, faultOptions{})
		old := g.leader()
		g.releaseStallFuncs[old.n] = g.disks[old.n].Stall()
		start := time.Now()
		worker, done := g.workers[0], make(chan error, 1)
		go func() { done <- worker.write(context.Background(), g) }()
		time.Sleep(old.cfg.DiskStallTimeout - time.Second)
		for n, l := range g.nodes {
			if id, _, _ := l.Leader(); id != old.cfg.ID {
				t.Errorf("after %v master %d follows %q: issue 503 no longer reproduces", time.Since(start), n, id)
			}
		}
		g.waitFor("the watchdog", func() bool { return len(old.failures()) > 0 })
		if took := time.Since(start); took > old.cfg.DiskStallTimeout+handoverTimeout+time.Second {
			t.Errorf("the watchdog took %v", took)
		}
		g.crashFailedMasters()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if took := time.Since(start); took > 20*time.Second {
			t.Errorf("the proposal was decided after %v", took)
		}
		g.healAll()
		g.check(1, 2, 3)
	})
}

// A stalled database commit does not block Raft, so the leader can transfer leadership before it stops.
func TestIssue503_StalledCommitTransfersLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFaultGroup(t, faultOptions{})
		old := g.leader()
		done := old.watch.watch("a commit that hangs")
		defer done()
		g.waitFor("another leader", func() bool {
			id, _, _ := old.Leader()
			return id != "" && id != old.cfg.ID
		})
		g.waitFor("the old leader to stop", func() bool { return len(old.failures()) > 0 })
		g.crashFailedMasters()
		g.healAll()
		g.check(1, 2, 3)
	})
}

// A follower under load catches up with the same leader after any fault. Pipelined replication, which
// deadlocks in issue 612, is disabled.
func TestIssue612_AFollowerIsNeverWedged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFaultGroup(t, faultOptions{})
		leader := g.leader()
		n := leader.n%3 + 1
		peerID, peerAddr := ServerID(crm.NodeID(n)), raft.ServerAddress(raftAddress(n))
		if _, err := leader.transport.AppendEntriesPipeline(peerID, peerAddr); err != raft.ErrPipelineReplicationNotSupported {
			t.Errorf("AppendEntriesPipeline: got %v, want ErrPipelineReplicationNotSupported", err)
		}
		stop := g.startWorkers(heavyLoadPause())
		defer stop()
		for name, do := range map[string]func(){
			"a disk that hangs": func() {
				release := g.disks[n].Stall()
				time.Sleep(5 * time.Second)
				release()
			},
			"a write that fails": func() {
				g.disks[n].SetWriteError(syscall.EIO)
				g.waitFor("the follower to end", func() bool { return len(g.nodes[n].failures()) > g.handledFailures[n] })
				g.crashFailedMasters()
				g.restart(n)
			},
			"connections that break": func() { g.injectors[n].BreakConnections(g.rng) },
			"half-open connections": func() {
				g.injectors[n].MakeHalfOpen()
				time.Sleep(rpcTimeout)
			},
			"a crash": func() {
				g.crash(n, true)
				time.Sleep(5 * time.Second)
				g.restart(n)
			},
			"a one-way partition": func() {
				g.must(g.net.CutOneWay(city(n), city(leader.n)))
				time.Sleep(3 * time.Second)
				g.net.HealAll()
			},
		} {
			do()
			head := leader.Evaluated()
			g.waitFor("the follower to catch up after "+name, func() bool { return g.nodes[n].Head() > head })
			if _, _, self := leader.Leader(); !self {
				t.Errorf("%s on a follower caused a leader change", name)
				leader = g.leader()
			}
		}
		stop()
		g.healAll()
		g.check(1, 2, 3)
	})
}

// A partitioned leader has entries that no other master has. The others continue and compact their logs
// past the point of divergence, so they must send it a snapshot. If its log ends before the snapshot, it
// recovers immediately. If its log is longer, Raft would keep rejecting new entries and receiving
// snapshots, so it must restart.
func TestIssue697_SnapshotOntoDivergedLog(t *testing.T) {
	for _, longerLog := range []bool{false, true} {
		t.Run(fmt.Sprintf("further=%v", longerLog), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { snapshotOntoDivergedLog(t, longerLog) })
		})
	}
}

func snapshotOntoDivergedLog(t *testing.T, longerLog bool) {
	var installed counter
	g := newFaultGroup(t, faultOptions{edit: func(_ int, c *Config) {
		useShortLog(c)
		c.Observe.Snapshot = func(string, time.Duration) { installed.add(1) }
	}})
	old := g.leader()
	g.must(g.net.Isolate(city(old.n)))
	uncommitted := 20
	if longerLog {
		uncommitted = 400
	}
	var proposals sync.WaitGroup
	for i := range uncommitted { // within the leader lease; none can commit
		proposals.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if _, _, err := old.Propose(ctx, fsm.FreezeEntry{Node: 3, Reason: fmt.Sprint(i)}); err == nil {
				t.Error("a leader without a quorum committed an entry")
			}
		})
	}
	proposals.Wait()
	g.waitFor("another leader", func() bool {
		for n, l := range g.nodes {
			if _, _, self := l.Leader(); self && n != old.n {
				return true
			}
		}
		return false
	})
	last, err := old.log.LastIndex()
	g.must(err)
	g.mu.Lock()
	delete(g.live, old.n) // keep the workers from sending to it
	g.mu.Unlock()
	for range 60 {
		for _, c := range g.workers {
			g.must(c.write(t.Context(), g))
		}
	}
	time.Sleep(5 * time.Second) // two snapshot intervals
	// The new leader sent entries into the partition before it compacted its log. If the network
	// still held them, they would truncate the old log before the snapshot arrives.
	time.Sleep(simnet.DefaultStallTimeout)
	g.mu.Lock()
	g.live[old.n] = old.Node
	g.mu.Unlock()
	before := installed.value()
	g.net.HealAll()
	next := g.leader()
	first, err := next.log.FirstIndex()
	g.must(err)
	end, err := next.log.LastIndex()
	g.must(err)
	if first <= last-uint64(uncommitted) || longerLog != (last > end) {
		t.Fatalf("the old log ends at %d, the others' goes from %d to %d", last, first, end)
	}
	if longerLog {
		g.waitFor("the old leader to stop", func() bool { return len(old.failures()) > 0 })
		if err := old.failures()[0]; NeedsQuarantine(err) || !strings.Contains(err.Error(), "restart this master") {
			t.Errorf("master stopped with unexpected error: %v", err)
		}
		g.crashFailedMasters()
		g.restart(old.n)
	}
	g.check(1, 2, 3)
	if errs := old.failures(); !longerLog && len(errs) > 0 {
		t.Errorf("the old leader failed: %v", errs)
	}
	time.Sleep(time.Minute)
	if n := installed.value() - before; n > 10 {
		t.Errorf("%d snapshots were taken, sent or installed in a quiet minute", n)
	}
}

// A counter is an integer that is safe for concurrent use.
type counter struct {
	mu sync.Mutex
	n  int
}

func (c *counter) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n += n
}

func (c *counter) value() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.n
}
