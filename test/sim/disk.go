package sim

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/tradepost-crm/tradepost/store"
)

// A powerCut is the panic value that simulates a power loss or a kill during a disk operation.
type powerCut struct {
	reason string
	kill   bool // only the process dies; its writes survive
}

// Ways for a node to crash during a disk operation.
const (
	dieBefore = "before" // none of the operation reaches the disk
	dieTorn   = "torn"   // only part of the unsynced data reaches the disk
	dieAfter  = "after"  // the operation is durable but does not return
	dieKilled = "killed" // the process is killed between write and sync; all data reaches the disk
)

// A crashPoint schedules a crash in a future operation on a file. The first skip operations on the file
// run normally.
type crashPoint struct {
	skip int
	file string // file name, such as journal.db; "" for any file
	mode string

	triggered bool              // the operation has begun
	path      string            // path of the affected file
	synced    []byte            // file contents before the operation
	syncedLog map[string][]byte // the same for the segments of its write-ahead log, by path
	image     []byte            // file contents after the crash; nil leaves the file as is
	missing   bool              // the file does not exist after the crash
}

// A disk injects faults between a node's files and the real file system, which is assumed to be reliable.
type disk struct {
	n            *node
	rand         *rand.Rand
	dead         bool   // power is off; all operations fail
	full         bool   // writes fail with ENOSPC
	wasFull      bool   // a write has failed with ENOSPC since the node started
	failSyncFile string // file whose next sync fails, such as journal.db, or ""
	syncFailed   bool   // a sync has failed; the file refuses writes until it is reopened
	unsyncedFile string // file whose last sync failed, or ""
	stall        time.Duration
	crashPoint   *crashPoint
	ops          int // number of commits and file swaps so far
}

func (d *disk) hooks() *store.Disk {
	return &store.Disk{Before: d.before, Sync: d.sync, After: d.after}
}

// withoutCrash runs a write of the simulator's own. A scheduled crash or sync failure waits for the node's next
// write, because it would leave a change on the disk that the history does not have.
func (d *disk) withoutCrash(write func() error) error {
	point, file := d.crashPoint, d.failSyncFile
	d.crashPoint, d.failSyncFile = nil, ""
	defer func() { d.crashPoint, d.failSyncFile = point, file }()
	return write()
}

func (d *disk) before(op store.DiskOp, path string) error {
	if d.dead {
		return syscall.EIO
	}
	if d.full {
		d.wasFull = true
		return syscall.ENOSPC
	}
	d.ops++
	if d.stall > 0 {
		d.n.blockedUntil, d.stall = d.n.sim.scheduler.now+d.stall, 0
	}
	point := d.crashPoint
	if point == nil || point.triggered || point.file != "" && point.file != filepath.Base(path) {
		return nil
	}
	if op == store.DiskCheckpoint && point.mode == dieAfter && point.file == "base.db" {
		return nil // such a crash point is meant to separate a commit of the base from that of the journal
	}
	if point.skip > 0 {
		point.skip--
		return nil
	}
	point.triggered, point.path = true, path
	switch point.mode {
	case dieBefore:
		d.die(fmt.Sprintf("a loss of power before a %s of %s", op, filepath.Base(path)), false)
	case dieTorn:
		var err error
		if point.synced, err = os.ReadFile(path); err != nil && !os.IsNotExist(err) {
			return err
		}
		point.syncedLog = map[string][]byte{}
		for _, segment := range store.LogPaths(path) {
			if data, err := os.ReadFile(segment); err == nil {
				point.syncedLog[segment] = data
			}
		}
	}
	return nil
}

// sync replaces fsync. Written data counts as durable once it returns.
func (d *disk) sync(path string) error {
	if !d.dead && d.failSyncFile != "" && isPartOf(path, d.failSyncFile) {
		d.unsyncedFile, d.failSyncFile, d.syncFailed = d.failSyncFile, "", true
		d.n.tracef("fails to sync %s", filepath.Base(path))
		return syscall.EIO
	}
	if d.unsyncedFile != "" && isPartOf(path, d.unsyncedFile) {
		d.unsyncedFile = ""
	}
	point := d.crashPoint
	if d.dead || point == nil || !point.triggered {
		return nil
	}
	operation := "the sync of " + filepath.Base(path)
	switch {
	case point.mode == dieKilled:
		d.die("a kill before "+operation, true)
	case point.mode != dieTorn:
	case point.syncedLog[path] != nil:
		written, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		point.path, point.image = path, tearAppend(point.syncedLog[path], written, d.rand)
		d.die("a loss of power at "+operation, false)
	case path == point.path:
		written, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		point.image = simulateCrash(point.synced, written, os.Getpagesize(), d.rand).Bytes
		d.die("a loss of power at "+operation, false)
	case d.rand.IntN(3) > 0:
		if path == filepath.Dir(point.path) && d.rand.IntN(2) == 0 {
			point.image, point.missing = point.synced, point.synced == nil
		}
		d.die("a loss of power at "+operation, false)
	}
	return nil
}

// isPartOf reports whether path is the store file with the given name, or a segment of its write-ahead log.
func isPartOf(path, name string) bool {
	base, segments := filepath.Base(path), store.LogPaths(name)
	return base == name || slices.Contains(segments[:], base)
}

func (d *disk) after(op store.DiskOp, path string) {
	if point := d.crashPoint; point != nil && point.triggered && !d.dead {
		d.die(fmt.Sprintf("a loss of power after a %s of %s", op, filepath.Base(path)), false)
	}
}

// die aborts the simulated process by panicking with a powerCut.
func (d *disk) die(reason string, kill bool) {
	d.dead = true
	panic(powerCut{reason, kill})
}

// applyCrash gives the affected file its post-crash contents and clears the disk's faults. The files must
// be closed.
func (d *disk) applyCrash() error {
	d.wasFull, d.unsyncedFile = false, ""
	point := d.crashPoint
	d.dead, d.stall, d.crashPoint, d.failSyncFile, d.syncFailed = false, 0, nil, "", false
	switch {
	case point == nil || !point.triggered:
		return nil
	case point.missing:
		return os.Remove(point.path)
	case point.image != nil:
		return os.WriteFile(point.path, point.image, 0o600)
	}
	return nil
}
