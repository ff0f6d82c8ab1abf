package raftnode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// Under load, a quarantined leader transfers leadership and stops, and an operator can replace it.
func TestQuarantine_LeaderStopsAndIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported counter
		g := newFaultGroup(t, faultOptions{edit: func(_ int, c *Config) {
			c.Observe.Quarantined = func(error) { reported.add(1) }
		}})
		stop := g.startWorkers(50 * time.Millisecond)
		defer stop()
		old := g.leader()
		for range 3 {
			old.Quarantine(errors.New("a scrub found a damaged page"))
		}
		g.waitFor("another leader", func() bool {
			id, _, _ := old.Leader()
			return id != "" && id != old.cfg.ID
		})
		g.waitFor("the master to stop", func() bool { return len(old.failures()) > 0 })
		if reported.value() != 1 {
			t.Errorf("quarantine was reported %d times, want 1", reported.value())
		}
		g.wantQuarantined(old.n)

		g.start(4)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		leader := g.leader()
		g.must(leader.RemoveServer(ctx, ServerID(crm.NodeID(old.n))))
		g.must(leader.AddNonvoter(ctx, ServerID(4), raftAddress(4)))
		g.must(leader.AddVoter(ctx, ServerID(4), raftAddress(4)))
		time.Sleep(10 * time.Second)
		stop()
		var nodes []int
		for n := range g.nodes {
			if n != old.n {
				nodes = append(nodes, n)
			}
		}
		delete(g.nodes, old.n)
		g.check(nodes...)
	})
}

// Corruption that is found right after another fatal error still quarantines the master.
func TestQuarantine_RecordedAfterAnotherFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFaultGroup(t, faultOptions{})
		l := g.leader()
		l.Node.Fail(errors.New("a disk that hangs"))
		l.Quarantine(errors.New("a disk that ignores fsync"))
		g.waitFor("the master to stop", func() bool { return len(l.failures()) > 0 })
		synctest.Wait()
		if err := l.checkQuarantine(); crm.CodeOf(err) != CodeQuarantined {
			t.Errorf("checkQuarantine() = %v, want a quarantine error", err)
		}
		g.crashFailedMasters()
	})
}

// onDisk makes a raftGroup's masters store their Raft logs in real files.
func onDisk(edit func(n int, c *Config)) func(n int, c *Config) {
	return func(n int, c *Config) {
		c.Volatile = false
		if edit != nil {
			edit(n, c)
		}
	}
}

// flipBitInWAL finds text in a master's WAL and inverts one of its bits.
func flipBitInWAL(t *testing.T, l *groupNode, text string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(l.dir, "raft", "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if at := bytes.Index(b, []byte(text)); at >= 0 {
			writeByteAt(t, path, int64(at), b[at]^0x10)
			return
		}
	}
	t.Fatalf("%q not found in the WAL of master %d", text, l.n)
}

func writeByteAt(t *testing.T, path string, at int64, to byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte{to}, at)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// A flipped bit in a WAL segment is detected at the next checkpoint, and only on the affected master.
func TestVerifier_FindsAFlippedBit(t *testing.T) {
	for _, onLeader := range []bool{true, false} {
		t.Run(fmt.Sprintf("leads=%v", onLeader), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { findTheFlippedBit(t, onLeader) })
		})
	}
}

func findTheFlippedBit(t *testing.T, onLeader bool) {
	var verified, quarantines counter
	g := newRaftGroup(t, 3, onDisk(func(_ int, c *Config) {
		c.Observe.Verified = func() { verified.add(1) }
		c.Observe.Quarantined = func(error) { quarantines.add(1) }
	}))
	c := edittest.FirstWriter()
	g.mustCreateTerritories(c, 3, "sound")
	g.waitFor("each master to verify", func() bool { return verified.value() >= 3 })
	bad := g.leader()
	if !onLeader {
		bad = g.nodes[bad.n%3+1]
	}
	g.mustCreateTerritories(c, 1, "fragile")
	flipBitInWAL(t, bad, "fragile-0")
	g.waitFor("the corruption to be detected", func() bool { return len(bad.failures()) > 0 })
	if err := bad.failures()[0]; !errors.Is(err, raftlog.ErrCorrupt) {
		t.Errorf("master stopped with unexpected error: %v", err)
	}
	g.kill(bad)
	g.mustCreateTerritories(c, 3, "after")
	time.Sleep(time.Minute)
	for n, l := range g.nodes {
		if errs := l.failures(); n != bad.n && len(errs) > 0 {
			t.Errorf("healthy master %d failed: %v", n, errs)
		}
	}
	if quarantines.value() != 1 {
		t.Errorf("%d masters are quarantined, want 1", quarantines.value())
	}
	bad.host = bad.host.Revive()
	if _, err := Open(g.config(bad)); crm.CodeOf(err) != CodeQuarantined {
		t.Errorf("restart: got %v, want a quarantine error", err)
	}
}

// Entries that a new leader replaces, including checkpoints, are not reported as corruption.
func TestVerifier_IgnoresTruncatedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var verified counter
		g := newFaultGroup(t, faultOptions{edit: func(_ int, c *Config) {
			c.CheckpointInterval = time.Hour
			c.Observe.Verified = func() { verified.add(1) }
		}})
		for round := range 6 {
			before := verified.value()
			g.mustPropose(fsm.StateEntry{})
			g.waitFor("all to verify", func() bool { return verified.value() >= before+3 })
			old := g.leader()
			g.must(g.net.Isolate(city(old.n)))
			var proposals sync.WaitGroup
			for i := range 6 {
				proposals.Go(func() {
					ctx, cancel := context.WithTimeout(context.Background(), time.Second)
					defer cancel()
					if i == 3 && round%2 == 0 {
						_, _, _ = old.Propose(ctx, fsm.StateEntry{}) // a checkpoint that is never replicated
					} else {
						_, _, _ = old.Propose(ctx, fsm.FreezeEntry{Node: 9, Reason: fmt.Sprint(i)})
					}
				})
			}
			proposals.Wait()
			g.waitFor("the old leader to step down", func() bool { return old.raft.State() != raft.Leader })
			g.must(g.workers[0].write(t.Context(), g))
			g.net.HealAll()
			g.must(g.workers[0].write(t.Context(), g))
		}
		g.crashFailedMasters()
		g.check(1, 2, 3)
	})
}

// An entry is corrupted after it was verified, and a master that was offline then needs it. The leader
// detects that before sending it, and the next leader sends an intact copy.
func TestGuardedLog_LeaderDoesNotReplicateCorruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, onDisk(nil))
		c := edittest.FirstWriter()
		old := g.leader()
		offline := g.nodes[old.n%3+1]
		g.kill(offline)
		g.mustCreateTerritories(c, 1, "fragile")
		for i := range 300 { // more than Raft's log cache holds
			g.mustCreateTerritories(c, 1, fmt.Sprint("more-", i))
		}
		time.Sleep(20 * time.Second)
		flipBitInWAL(t, old, "fragile-0")
		g.start(offline.n)
		g.waitFor("the leader to detect the corruption", func() bool { return len(old.failures()) > 0 })
		if err := old.failures()[0]; !errors.Is(err, raftlog.ErrCorrupt) {
			t.Errorf("master stopped with unexpected error: %v", err)
		}
		g.kill(old)
		delete(g.nodes, old.n)
		var rest []int
		for n := range g.nodes {
			rest = append(rest, n)
		}
		g.mustCreateTerritories(c, 1, "after")
		g.mustAgree(rest...)
		for n, l := range g.nodes {
			if errs := l.failures(); len(errs) > 0 {
				t.Errorf("healthy master %d failed: %v", n, errs)
			}
		}
	})
}

// An entry that was corrupted in the leader's memory or in transit is not stored, and later valid entries
// are still accepted.
func TestGuardedLog_RejectsCorruptEntryFromLeader(t *testing.T) {
	for _, onLeader := range []bool{true, false} {
		var fatal []error
		log := &guardedLog{
			Store:    raftlog.MemoryStore{InmemStore: raft.NewInmemStore()},
			cfg:      Config{}.withDefaults(),
			watch:    &watchdog{timeout: time.Minute},
			applied:  func() fsm.Position { return fsm.Position{} },
			isLeader: func() bool { return onLeader },
			fatal:    func(err error) { fatal = append(fatal, err) },
		}
		good, bad := fsmtest.Encode(t, fsm.TrimEntry{Rev: 1}), fsmtest.Encode(t, fsm.TrimEntry{Rev: 2})
		bad[1] ^= 4
		if err := log.StoreLogs([]*raft.Log{{Index: 1, Data: good}, {Index: 2, Data: bad}}); err == nil {
			t.Error("a corrupt entry was stored")
		}
		if last, _ := log.LastIndex(); last != 0 {
			t.Errorf("the log ends at %d", last)
		}
		if stopped := len(fatal) > 0; stopped != onLeader {
			t.Errorf("leader=%v: got failures %v, want one only on the leader", onLeader, fatal)
		}
		if err := log.StoreLog(&raft.Log{Index: 1, Data: good}); err != nil {
			t.Errorf("a valid entry was rejected: %v", err)
		}
	}
}

// A faulty disk loses acknowledged entries, so two of three masters agree on a different history and ask
// the third to replace entries that it has applied. The third master must stop before it serves different
// data.
func TestGuardedLog_NeverReplacesAppliedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFaultGroup(t, faultOptions{})
		first := g.nodes[1]
		if old := g.leader(); old.n != 1 {
			g.must(old.TransferLeadership(t.Context(), ServerID(1)))
			g.waitFor("master 1 to become leader", func() bool { _, _, self := first.Leader(); return self })
		}
		g.converge(1, 2, 3)
		dbPath := filepath.Join(g.nodes[2].dir, "master.db")
		var old bytes.Buffer
		g.must(g.nodes[2].fsm.ViewCopy(func(tx *store.Tx) error { _, err := tx.WriteTo(&old); return err }))
		g.disks[2].IgnoreSync(true)
		g.crash(3, false)
		for range 3 {
			g.must(g.workers[0].write(t.Context(), g))
		}
		head := first.Evaluated()
		g.waitFor("the records to be committed", func() bool { return first.Head() == head })
		g.must(g.net.Isolate(city(1)))
		g.crash(2, true)
		g.disks[2].IgnoreSync(false)
		g.must(os.WriteFile(dbPath, old.Bytes(), 0o600)) // with the newer database, the master would detect that its log lost entries
		g.restart(2)
		g.restart(3)
		g.waitFor("masters 2 and 3 to elect a leader", func() bool {
			for _, n := range []int{2, 3} {
				if _, _, self := g.nodes[n].Leader(); self {
					_, _, err := g.nodes[n].Propose(t.Context(), fsm.FreezeEntry{Node: 3, Reason: "something else"})
					return err == nil
				}
			}
			return false
		})
		g.net.HealAll()
		g.waitFor("master 1 to stop", func() bool { return len(first.failures()) > 0 })
		if err := first.failures()[0]; !errors.Is(err, fsm.ErrDiverged) {
			t.Errorf("master stopped with unexpected error: %v", err)
		}
		if got := first.Head(); got != head {
			t.Errorf("revision changed from %d to %d", head, got)
		}
		g.wantQuarantined(1)
	})
}
