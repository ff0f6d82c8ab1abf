package master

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
	for name, scenario := range map[string]func(w *faultGroup, leader, offline int, installs *counter){
		"undisturbed": func(*faultGroup, int, int, *counter) {},
		"interrupted": func(w *faultGroup, leader, offline int, installs *counter) {
			w.injectors[leader].breakAllAfter(30000)
			w.waitFor("the snapshot to arrive in parts", func() bool { return installs.value() > 0 })
			w.injectors[leader].breakAllAfter(-1)
		},
		"two in a row": func(w *faultGroup, _, offline int, installs *counter) {
			w.waitFor("the first snapshot to be installed", func() bool {
				marker, err := readInstallMarker(w.nodes[offline].dir)
				return err == nil && marker.index > 0
			})
			release := w.disks[offline].stall() // meanwhile the leader compacts the following entries
			time.Sleep(5 * time.Second)
			release()
			w.waitFor("the second snapshot to be installed", func() bool { return installs.value() >= 2 })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var installs counter
				offline := 0
				w := newFaultGroup(t, faultOptions{edit: func(n int, c *raftNodeConfig) {
					useShortLog(c)
					if n == offline {
						c.SnapshotThreshold = 1 << 20 // it takes no snapshots itself
						c.Observe.Snapshot = func(string, time.Duration) { installs.add(1) }
					}
				}})
				leader := w.leader()
				offline = leader.n%3 + 1
				w.crash(offline, true)
				stop := w.startWorkers(20 * time.Millisecond)
				defer stop()
				time.Sleep(10 * time.Second)
				w.restart(offline)
				scenario(w, leader.n, offline, &installs)
				head := w.leader().evaluated()
				w.waitFor("the follower to catch up under load", func() bool { return w.nodes[offline].head() > head })
				if installs.value() == 0 {
					t.Error("no snapshot was installed, so the test is ineffective")
				}
				stop()
				w.check(1, 2, 3)
				if _, err := os.Stat(filepath.Join(w.nodes[offline].dir, "incoming.db")); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("the file that was received is left behind: %v", err)
				}
				w.crash(offline, true)
				w.restart(offline)
				w.check(1, 2, 3)
			})
		})
	}
}

// The process crashes after replacing the database and before dropping the old log.
func TestSnapshots_ACrashWhileInstalling(t *testing.T) {
	synctest.Test(t, crashWhileInstalling)
}

func crashWhileInstalling(t *testing.T) {
	w := newFaultGroup(t, faultOptions{edit: func(_ int, c *raftNodeConfig) { useShortLog(c) }})
	offline := w.leader().n%3 + 1
	disk := w.disks[offline]
	w.crash(offline, true)
	stop := w.startWorkers(20 * time.Millisecond)
	time.Sleep(10 * time.Second)
	stop()
	time.Sleep(5 * time.Second)
	reached := make(chan struct{})
	disk.beforeDelete = sync.OnceFunc(func() {
		close(reached)
		<-disk.processKilled
		disk.setWriteError(syscall.EIO) // the process is dead: nothing is deleted
	})
	w.restart(offline)
	<-reached
	at := w.nodes[offline].fsm.published().at
	w.crash(offline, true)
	disk.beforeDelete = nil
	marker, err := readInstallMarker(w.nodes[offline].dir)
	w.must(err)
	log, err := disk.open(nil)
	w.must(err)
	last, err1 := log.LastIndex()
	w.must(errors.Join(err1, log.Close()))
	if marker != at || last == 0 || last >= at.index {
		t.Fatalf("marker %v, applied %v, last log index %d: the crash did not happen at the intended point", marker, at, last)
	}
	w.restart(offline)
	w.check(1, 2, 3)
	w.crashFailedMasters()
}
