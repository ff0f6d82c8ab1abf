package master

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
	w := newFaultGroup(t, faultOptions{edit: func(_ int, c *raftNodeConfig) { c.CheckpointInterval = interval }})
	diverged := w.leader()
	if !onLeader {
		diverged = w.nodes[diverged.n%3+1]
	}
	w.converge(1, 2, 3)
	since := time.Now()
	if !log {
		tamper(t, diverged)
	} else {
		var once sync.Once
		other := mustEncode(t, TrimEntry{1})
		w.disks[diverged.n].setEntryModifier(func(l *raft.Log) {
			if l.Type == raft.LogCommand && l.Data[0] == kindPush {
				once.Do(func() { l.Data = other })
			}
		})
	}
	stop := w.startWorkers(200 * time.Millisecond)
	defer stop()
	w.waitFor("the diverged master to stop", func() bool { return len(diverged.failures()) > 0 })
	if took := time.Since(since); took > interval+2*pollTick+pollTimeout {
		t.Errorf("it took %v to find the difference; masters compare every %v", took, interval)
	}
	w.waitFor("another leader", func() bool {
		id, _, self := diverged.leader()
		return !self && id != "" && id != diverged.cfg.ID
	})
	w.wantQuarantined(diverged.n)
	time.Sleep(2 * interval)
	stop()
	var others []int
	for n, l := range w.nodes {
		if errs := l.failures(); n != diverged.n {
			others = append(others, n)
			if len(errs) > 0 {
				t.Errorf("healthy master %d failed: %v", n, errs)
			}
		}
	}
	delete(w.nodes, diverged.n)
	w.check(others...)
}

// wantQuarantined kills a quarantined master and checks that it keeps its files and refuses to restart.
func (w *faultGroup) wantQuarantined(n int) {
	w.t.Helper()
	l := w.nodes[n]
	if errs := l.failures(); len(errs) != 1 || !needsQuarantine(errs[0]) {
		w.t.Fatalf("master %d stopped with %v, want one quarantine error", n, errs)
	}
	w.crash(n, true)
	l.host = l.host.Revive()
	for range 2 {
		_, err := openRaftNode(w.config(l))
		if crm.CodeOf(err) != CodeQuarantined || !strings.Contains(err.Error(), fmt.Sprintf("operator raft remove-peer %s`", serverID(crm.NodeID(n)))) {
			w.t.Errorf("restart of master %d: got %v, want a quarantine error", n, err)
		}
	}
	if _, err := os.Stat(l.dir + "/master.db"); err != nil {
		w.t.Error(err)
	}
}

// A leader with a stalled disk keeps sending heartbeats, so no other master takes over and nothing commits
// until the watchdog stops it.
func TestIssue503_LeaderWithStalledDiskStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFaultGroup(t, faultOptions{})
		old := w.leader()
		w.releaseStallFuncs[old.n] = w.disks[old.n].stall()
		start := time.Now()
		worker, done := w.workers[0], make(chan error, 1)
		go func() { done <- worker.write(context.Background(), w) }()
		time.Sleep(old.cfg.DiskStallTimeout - time.Second)
		for n, l := range w.nodes {
			if id, _, _ := l.leader(); id != old.cfg.ID {
				t.Errorf("after %v master %d follows %q: issue 503 no longer reproduces", time.Since(start), n, id)
			}
		}
		w.waitFor("the watchdog", func() bool { return len(old.failures()) > 0 })
		if took := time.Since(start); took > old.cfg.DiskStallTimeout+handoverTimeout+time.Second {
			t.Errorf("the watchdog took %v", took)
		}
		w.crashFailedMasters()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if took := time.Since(start); took > 20*time.Second {
			t.Errorf("the proposal was decided after %v", took)
		}
		w.healAll()
		w.check(1, 2, 3)
	})
}

// A stalled database commit does not block Raft, so the leader can transfer leadership before it stops.
func TestIssue503_StalledCommitTransfersLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFaultGroup(t, faultOptions{})
		old := w.leader()
		done := old.watch.watch("a commit that hangs")
		defer done()
		w.waitFor("another leader", func() bool {
			id, _, _ := old.leader()
			return id != "" && id != old.cfg.ID
		})
		w.waitFor("the old leader to stop", func() bool { return len(old.failures()) > 0 })
		w.crashFailedMasters()
		w.healAll()
		w.check(1, 2, 3)
	})
}

// A follower under load catches up with the same leader after any fault. Pipelined replication, which
// deadlocks in issue 612, is disabled.
func TestIssue612_AFollowerIsNeverWedged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFaultGroup(t, faultOptions{})
		leader := w.leader()
		n := leader.n%3 + 1
		peerID, peerAddr := serverID(crm.NodeID(n)), raft.ServerAddress(raftAddress(n))
		if _, err := leader.transport.AppendEntriesPipeline(peerID, peerAddr); err != raft.ErrPipelineReplicationNotSupported {
			t.Errorf("AppendEntriesPipeline: got %v, want ErrPipelineReplicationNotSupported", err)
		}
		stop := w.startWorkers(20 * time.Millisecond)
		defer stop()
		for name, do := range map[string]func(){
			"a disk that hangs": func() {
				release := w.disks[n].stall()
				time.Sleep(5 * time.Second)
				release()
			},
			"a write that fails": func() {
				w.disks[n].setWriteError(syscall.EIO)
				w.waitFor("the follower to end", func() bool { return len(w.nodes[n].failures()) > w.handledFailures[n] })
				w.crashFailedMasters()
				w.restart(n)
			},
			"connections that break": func() { w.injectors[n].breakConnections(w.rng) },
			"half-open connections": func() {
				w.injectors[n].makeHalfOpen()
				time.Sleep(rpcTimeout)
			},
			"a crash": func() {
				w.crash(n, true)
				time.Sleep(5 * time.Second)
				w.restart(n)
			},
			"a one-way partition": func() {
				w.must(w.net.CutOneWay(city(n), city(leader.n)))
				time.Sleep(3 * time.Second)
				w.net.HealAll()
			},
		} {
			do()
			head := leader.evaluated()
			w.waitFor("the follower to catch up after "+name, func() bool { return w.nodes[n].head() > head })
			if _, _, self := leader.leader(); !self {
				t.Errorf("%s on a follower caused a leader change", name)
				leader = w.leader()
			}
		}
		stop()
		w.healAll()
		w.check(1, 2, 3)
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
	w := newFaultGroup(t, faultOptions{edit: func(_ int, c *raftNodeConfig) {
		useShortLog(c)
		c.Observe.Snapshot = func(string, time.Duration) { installed.add(1) }
	}})
	old := w.leader()
	w.must(w.net.Isolate(city(old.n)))
	uncommitted := 20
	if longerLog {
		uncommitted = 400
	}
	var proposals sync.WaitGroup
	for i := range uncommitted { // within the leader lease; none can commit
		proposals.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if _, _, err := old.propose(ctx, FreezeEntry{Node: 3, Reason: fmt.Sprint(i)}); err == nil {
				t.Error("a leader without a quorum committed an entry")
			}
		})
	}
	proposals.Wait()
	w.waitFor("another leader", func() bool {
		for n, l := range w.nodes {
			if _, _, self := l.leader(); self && n != old.n {
				return true
			}
		}
		return false
	})
	last, err := old.log.LastIndex()
	w.must(err)
	w.mu.Lock()
	delete(w.live, old.n) // keep the workers from sending to it
	w.mu.Unlock()
	for range 60 {
		for _, c := range w.workers {
			w.must(c.write(t.Context(), w))
		}
	}
	time.Sleep(5 * time.Second) // two snapshot intervals
	// The new leader sent entries into the partition before it compacted its log. If the network
	// still held them, they would truncate the old log before the snapshot arrives.
	time.Sleep(simnet.DefaultStallTimeout)
	w.mu.Lock()
	w.live[old.n] = old.raftNode
	w.mu.Unlock()
	before := installed.value()
	w.net.HealAll()
	next := w.leader()
	first, err := next.log.FirstIndex()
	w.must(err)
	end, err := next.log.LastIndex()
	w.must(err)
	if first <= last-uint64(uncommitted) || longerLog != (last > end) {
		t.Fatalf("the old log ends at %d, the others' goes from %d to %d", last, first, end)
	}
	if longerLog {
		w.waitFor("the old leader to stop", func() bool { return len(old.failures()) > 0 })
		if err := old.failures()[0]; needsQuarantine(err) || !strings.Contains(err.Error(), "restart this master") {
			t.Errorf("master stopped with unexpected error: %v", err)
		}
		w.crashFailedMasters()
		w.restart(old.n)
	}
	w.check(1, 2, 3)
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
