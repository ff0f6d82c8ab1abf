package master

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
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/store"
)

// Under load, a quarantined leader transfers leadership and stops, and an operator can replace it.
func TestQuarantine_LeaderStopsAndIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported counter
		w := newFaultGroup(t, faultOptions{edit: func(_ int, c *raftNodeConfig) {
			c.Observe.Quarantined = func(error) { reported.add(1) }
		}})
		stop := w.startWorkers(50 * time.Millisecond)
		defer stop()
		old := w.leader()
		for range 3 {
			old.quarantine(errors.New("a scrub found a damaged page"))
		}
		w.waitFor("another leader", func() bool {
			id, _, _ := old.leader()
			return id != "" && id != old.cfg.ID
		})
		w.waitFor("the master to stop", func() bool { return len(old.failures()) > 0 })
		if reported.value() != 1 {
			t.Errorf("quarantine was reported %d times, want 1", reported.value())
		}
		w.wantQuarantined(old.n)

		w.start(4)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		leader := w.leader()
		w.must(leader.removeServer(ctx, serverID(crm.NodeID(old.n))))
		w.must(leader.addNonvoter(ctx, serverID(4), raftAddress(4)))
		w.must(leader.addVoter(ctx, serverID(4), raftAddress(4)))
		time.Sleep(10 * time.Second)
		stop()
		var nodes []int
		for n := range w.nodes {
			if n != old.n {
				nodes = append(nodes, n)
			}
		}
		delete(w.nodes, old.n)
		w.check(nodes...)
	})
}

// Corruption that is found right after another fatal error still quarantines the master.
func TestQuarantine_RecordedAfterAnotherFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFaultGroup(t, faultOptions{})
		l := w.leader()
		l.raftNode.fatal(errors.New("a disk that hangs"))
		l.quarantine(errors.New("a disk that ignores fsync"))
		w.waitFor("the master to stop", func() bool { return len(l.failures()) > 0 })
		synctest.Wait()
		if err := l.checkQuarantine(); crm.CodeOf(err) != CodeQuarantined {
			t.Errorf("checkQuarantine() = %v, want a quarantine error", err)
		}
		w.crashFailedMasters()
	})
}

// onDisk makes a raftGroup's masters store their Raft logs in real files.
func onDisk(edit func(n int, c *raftNodeConfig)) func(n int, c *raftNodeConfig) {
	return func(n int, c *raftNodeConfig) {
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
	w := newRaftGroup(t, 3, onDisk(func(_ int, c *raftNodeConfig) {
		c.Observe.Verified = func() { verified.add(1) }
		c.Observe.Quarantined = func(error) { quarantines.add(1) }
	}))
	c := firstWriter()
	w.mustCreateTerritories(c, 3, "sound")
	w.waitFor("each master to verify", func() bool { return verified.value() >= 3 })
	bad := w.leader()
	if !onLeader {
		bad = w.nodes[bad.n%3+1]
	}
	w.mustCreateTerritories(c, 1, "fragile")
	flipBitInWAL(t, bad, "fragile-0")
	w.waitFor("the corruption to be detected", func() bool { return len(bad.failures()) > 0 })
	if err := bad.failures()[0]; !errors.Is(err, raftlog.ErrCorrupt) {
		t.Errorf("master stopped with unexpected error: %v", err)
	}
	w.kill(bad)
	w.mustCreateTerritories(c, 3, "after")
	time.Sleep(time.Minute)
	for n, l := range w.nodes {
		if errs := l.failures(); n != bad.n && len(errs) > 0 {
			t.Errorf("healthy master %d failed: %v", n, errs)
		}
	}
	if quarantines.value() != 1 {
		t.Errorf("%d masters are quarantined, want 1", quarantines.value())
	}
	bad.host = bad.host.Revive()
	if _, err := openRaftNode(w.config(bad)); crm.CodeOf(err) != CodeQuarantined {
		t.Errorf("restart: got %v, want a quarantine error", err)
	}
}

// Entries that a new leader replaces, including checkpoints, are not reported as corruption.
func TestVerifier_IgnoresTruncatedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var verified counter
		w := newFaultGroup(t, faultOptions{edit: func(_ int, c *raftNodeConfig) {
			c.CheckpointInterval = time.Hour
			c.Observe.Verified = func() { verified.add(1) }
		}})
		for round := range 6 {
			before := verified.value()
			w.mustPropose(StateEntry{})
			w.waitFor("all to verify", func() bool { return verified.value() >= before+3 })
			old := w.leader()
			w.must(w.net.Isolate(city(old.n)))
			var proposals sync.WaitGroup
			for i := range 6 {
				proposals.Go(func() {
					ctx, cancel := context.WithTimeout(context.Background(), time.Second)
					defer cancel()
					if i == 3 && round%2 == 0 {
						old.propose(ctx, StateEntry{}) // a checkpoint that is never replicated
					} else {
						old.propose(ctx, FreezeEntry{Node: 9, Reason: fmt.Sprint(i)})
					}
				})
			}
			proposals.Wait()
			w.waitFor("the old leader to step down", func() bool { return old.raft.State() != raft.Leader })
			w.must(w.workers[0].write(t.Context(), w))
			w.net.HealAll()
			w.must(w.workers[0].write(t.Context(), w))
		}
		w.crashFailedMasters()
		w.check(1, 2, 3)
	})
}

// An entry is corrupted after it was verified, and a master that was offline then needs it. The leader
// detects that before sending it, and the next leader sends an intact copy.
func TestGuardedLog_LeaderDoesNotReplicateCorruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, onDisk(nil))
		c := firstWriter()
		old := w.leader()
		offline := w.nodes[old.n%3+1]
		w.kill(offline)
		w.mustCreateTerritories(c, 1, "fragile")
		for i := range 300 { // more than Raft's log cache holds
			w.mustCreateTerritories(c, 1, fmt.Sprint("more-", i))
		}
		time.Sleep(20 * time.Second)
		flipBitInWAL(t, old, "fragile-0")
		w.start(offline.n)
		w.waitFor("the leader to detect the corruption", func() bool { return len(old.failures()) > 0 })
		if err := old.failures()[0]; !errors.Is(err, raftlog.ErrCorrupt) {
			t.Errorf("master stopped with unexpected error: %v", err)
		}
		w.kill(old)
		delete(w.nodes, old.n)
		var rest []int
		for n := range w.nodes {
			rest = append(rest, n)
		}
		w.mustCreateTerritories(c, 1, "after")
		w.mustAgree(rest...)
		for n, l := range w.nodes {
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
			cfg:      raftNodeConfig{}.withDefaults(),
			watch:    &watchdog{timeout: time.Minute},
			applied:  func() position { return position{} },
			isLeader: func() bool { return onLeader },
			fatal:    func(err error) { fatal = append(fatal, err) },
		}
		good, bad := mustEncode(t, TrimEntry{1}), mustEncode(t, TrimEntry{2})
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
		w := newFaultGroup(t, faultOptions{})
		first := w.nodes[1]
		if old := w.leader(); old.n != 1 {
			w.must(old.transferLeadership(t.Context(), serverID(1)))
			w.waitFor("master 1 to become leader", func() bool { _, _, self := first.leader(); return self })
		}
		w.converge(1, 2, 3)
		dbPath := filepath.Join(w.nodes[2].dir, "master.db")
		var old bytes.Buffer
		w.must(w.nodes[2].fsm.ViewCopy(func(tx *store.Tx) error { _, err := tx.WriteTo(&old); return err }))
		w.disks[2].ignoreSync(true)
		w.crash(3, false)
		for range 3 {
			w.must(w.workers[0].write(t.Context(), w))
		}
		head := first.evaluated()
		w.waitFor("the records to be committed", func() bool { return first.head() == head })
		w.must(w.net.Isolate(city(1)))
		w.crash(2, true)
		w.disks[2].ignoreSync(false)
		w.must(os.WriteFile(dbPath, old.Bytes(), 0o600)) // with the newer database, the master would detect that its log lost entries
		w.restart(2)
		w.restart(3)
		w.waitFor("masters 2 and 3 to elect a leader", func() bool {
			for _, n := range []int{2, 3} {
				if _, _, self := w.nodes[n].leader(); self {
					_, _, err := w.nodes[n].propose(t.Context(), FreezeEntry{Node: 3, Reason: "something else"})
					return err == nil
				}
			}
			return false
		})
		w.net.HealAll()
		w.waitFor("master 1 to stop", func() bool { return len(first.failures()) > 0 })
		if err := first.failures()[0]; !errors.Is(err, errDiverged) {
			t.Errorf("master stopped with unexpected error: %v", err)
		}
		if got := first.head(); got != head {
			t.Errorf("revision changed from %d to %d", head, got)
		}
		w.wantQuarantined(1)
	})
}
