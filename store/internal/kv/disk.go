package kv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// A Disk is a set of hooks that lets tests observe durable writes and inject faults. Production uses none.
// Each hook may be nil. Hooks run in the goroutine of the operation, some with the file locked, so they
// must not use the file through this package. The path is that of the affected file; for replace and
// compact, the file being replaced.
//
// # Failures
//
// An error from Before is treated as a file system error: the transaction is rolled back, or the old file
// stays, and the file remains usable. A panic in any hook propagates. The transaction has then ended, and
// the file can only be closed.
//
// An error from Sync during a commit leaves the outcome unknown. The commit is reported as failed with
// code unsynced, but its pages were written, so later transactions see it and a crash may or may not lose
// it. The same applies if the real disk fails after the meta page was written, or if the rename of a
// replaced file may not be durable. No later write could be guaranteed durable, so the next writer first
// syncs the file's visible state; see RecoverSync. While that fails, writable transactions, Replace and
// Compact fail with code unavailable. Reads still work.
//
// # Crash images
//
// Without a Disk, bbolt commits in four steps: write the changed pages, sync, write the meta page (page 0
// or 1, by transaction ID mod 2), sync. The changed pages are free in the previous state or lie past the
// end of the file. With Sync set, the steps become write, write and one call to Sync, and the file grows
// as it is written instead of in advance. To simulate a crash, take the file as of the last Sync, which is
// durable, and apply one of these subsets of the later writes:
//
//   - any part of the data pages, torn anywhere, without the meta page
//   - all data pages and any part of the meta page
//
// Pages tear at 512-byte sector boundaries. The meta data fits in one sector and has a checksum. A new
// meta page without all of its data pages indicates a faulty disk, not a crash.
//
// That describes a commit without a write-ahead log and each transaction of a checkpoint. A logged commit appends to
// one of its [LogPaths] and calls Sync for that file; a crash may keep any of the written sectors. With a Disk,
// checkpoints run at the start of a writable transaction instead of in the background.
//
// Opening an existing file and recovering from a sync failure both call Sync for the file and its
// directory, because a killed process may have left writes in the page cache that a power loss would
// discard. Create writes path.new, syncs it, renames it to path and syncs the directory. Compact does the
// same with path.compact, and Replace with the given file. A crash between the last two steps leaves
// either name.
type Disk struct {
	Before func(op DiskOp, path string) error // called before the operation writes anything
	Sync   func(path string) error            // replaces fsync for a file or directory
	After  func(op DiskOp, path string)       // called once the operation is durable, before it is reported as done
}

// A DiskOp is one kind of operation that a [Disk] sees.
type DiskOp uint8

// The operations that are reported to a [Disk].
const (
	DiskCommit     DiskOp = iota + 1 // committing a writable transaction
	DiskCreate                       // creating a new file
	DiskReplace                      // replacing the file with another
	DiskCompact                      // compacting into a new file
	DiskCheckpoint                   // moving the write-ahead log into the file
)

func (op DiskOp) String() string {
	names := map[DiskOp]string{
		DiskCommit:     "commit",
		DiskCreate:     "create",
		DiskReplace:    "replace",
		DiskCompact:    "compact",
		DiskCheckpoint: "checkpoint",
	}
	if name, ok := names[op]; ok {
		return name
	}
	return fmt.Sprintf("operation %d", uint8(op))
}

// runWithHooks calls the Before hook, run and the After hook, and stops at the first error. d may be nil.
func (d *Disk) runWithHooks(op DiskOp, path string, run func() error) error {
	if d != nil && d.Before != nil {
		if err := d.Before(op, path); err != nil {
			return err
		}
	}
	if err := run(); err != nil {
		return err
	}
	if d != nil && d.After != nil {
		d.After(op, path)
	}
	return nil
}

// usesSyncHook reports whether Disk.Sync replaces bbolt's own fsync.
func (o *Options) usesSyncHook() bool { return !o.NoSync && o.Disk != nil && o.Disk.Sync != nil }

// sync makes the file or directory at path durable.
func (f *File) sync(path string) error {
	switch {
	case f.opts.NoSync:
		return nil
	case f.opts.usesSyncHook():
		return f.opts.Disk.Sync(path)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// renameIntoPlace renames a synced file to f.path and syncs the directory. If that sync fails, the new
// file is visible, but a crash may lose it along with everything written to it.
func (f *File) renameIntoPlace(from string) error {
	if err := os.Rename(from, f.path); err != nil {
		return err
	}
	return f.finalSync(func() error { return f.sync(filepath.Dir(f.path)) })
}
