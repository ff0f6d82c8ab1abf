package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A follower that was offline for a long time catches up from a snapshot while workers write. The test
// covers an undisturbed transfer, one that keeps breaking, and one that is outdated on arrival and needs a
// second snapshot.
func TestSnapshots_UnderLoad(t *testing.T) {
	for name, scenario := range map[string]func(g *faultGroup, leader, offline int, installs *counter){
		"undisturbed": func(*faultGroup, int, int, *counter) {},
		"interrupted": func(g *faultGroup, leader, offline int, installs *counter) {
			g.injectors[leader].BreakAllAfter(30000)
			g.waitFor("the snapshot to arrive in parts", func() bool { return installs.value() > 0 })
			g.injectors[leader].BreakAllAfter(-1)
		},
		"two in a row": func(g *faultGroup, _, offline int, installs *counter) {
			g.waitFor("the first snapshot to be installed", func() bool {
				marker, err := readInstallMarker(g.nodes[offline].dir)
				return err == nil && marker.Index > 0
			})
			release := g.disks[offline].Stall() // meanwhile the leader compacts the following entries
			time.Sleep(5 * time.Second)
			release()
			g.waitFor("the second snapshot to be installed", func() bool { return installs.value() >= 2 })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var installs counter
				offline := 0
				g := newFaultGroup(t, faultOptions{edit: func(n int, c *Config) {
					useShortLog(c)
					if n == offline {
						c.SnapshotThreshold = 1 << 20 // it takes no snapshots itself
						c.Observe.Snapshot = func(string, time.Duration) { installs.add(1) }
					}
				}})
				leader := g.leader()
				offline = leader.n%3 + 1
				g.crash(offline, true)
				stop := g.startWorkers(heavyLoadPause())
				defer stop()
				time.Sleep(10 * time.Second) // the offline master falls behind the log
				g.restart(offline)
				scenario(g, leader.n, offline, &installs)
				head := g.leader().Evaluated()
				g.waitFor("the follower to catch up under load", func() bool { return g.nodes[offline].Head() > head })
				if installs.value() == 0 {
					t.Error("no snapshot was installed, so the test is ineffective")
				}
				stop()
				g.check(1, 2, 3)
				if _, err := os.Stat(filepath.Join(g.nodes[offline].dir, "incoming.db")); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("the file that was received is left behind: %v", err)
				}
				g.crash(offline, true)
				g.restart(offline)
				g.check(1, 2, 3)
			})
		})
	}
}

// The process crashes after replacing the database and before dropping the old log.
func TestSnapshots_ACrashWhileInstalling(t *testing.T) {
	synctest.Test(t, crashWhileInstalling)
}

func crashWhileInstalling(t *testing.T) {
	g := newFaultGroup(t, faultOptions{edit: func(_ int, c *Config) { useShortLog(c) }})
	offline := g.leader().n%3 + 1
	disk := g.disks[offline]
	g.crash(offline, true)
	stop := g.startWorkers(heavyLoadPause())
	time.Sleep(10 * time.Second) // the offline master falls behind the log
	stop()
	time.Sleep(5 * time.Second)
	reached := make(chan struct{})
	disk.BeforeDelete = sync.OnceFunc(func() {
		close(reached)
		<-disk.ProcessKilled
		disk.SetWriteError(syscall.EIO) // the process is dead: nothing is deleted
	})
	g.restart(offline)
	<-reached
	at := g.nodes[offline].fsm.Committed().Applied
	g.crash(offline, true)
	disk.BeforeDelete = nil
	marker, err := readInstallMarker(g.nodes[offline].dir)
	g.must(err)
	log, err := disk.Open(nil)
	g.must(err)
	last, err1 := log.LastIndex()
	g.must(errors.Join(err1, log.Close()))
	if marker != at || last == 0 || last >= at.Index {
		t.Fatalf("marker %v, applied %v, last log index %d: the crash did not happen at the intended point", marker, at, last)
	}
	g.restart(offline)
	g.check(1, 2, 3)
	g.crashFailedMasters()
}
