package kv

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
)

// errSyncInterrupted is the reason that writes are rejected after a Disk hook panicked during a sync.
var errSyncInterrupted = errors.New("a sync was interrupted")

// finalSync runs the last sync of an operation whose effect is already visible. If it fails, the file
// rejects writes until it recovers.
func (f *File) finalSync(sync func() error) error {
	f.writeErr = errSyncInterrupted
	if f.writeErr = sync(); f.writeErr == nil {
		return nil
	}
	return f.markUnsynced(f.writeErr)
}

// markUnsynced handles a write that is visible but may not be durable. It makes the file reject writes,
// logs an error, calls OnSyncFailure and returns an error with code unsynced.
func (f *File) markUnsynced(cause error) error {
	f.writeErr = cause
	f.syncFailed.Store(true)
	f.opts.Logger.Error("ALARM: disk sync failed; writes are rejected until a sync succeeds", "file", f.path, "error", cause)
	if f.opts.OnSyncFailure != nil {
		f.opts.OnSyncFailure(cause)
	}
	return &crm.Error{Code: crm.CodeUnsynced, Op: "commit", Item: f.path, Err: cause,
		Message: "disk sync failed, so the write may or may not be durable; check whether it was applied before retrying, and check the disk"}
}

// ensureWritable tries to recover from an earlier sync failure, if any, and returns an error if the file
// still rejects writes. The caller must hold f.writerMu and have no open transaction.
func (f *File) ensureWritable(op string) error {
	if f.writeErr == nil {
		return nil
	}
	err := f.syncAndReopen()
	if err == nil || crm.CodeOf(err) == crm.CodeCorrupt {
		return err
	}
	return &crm.Error{Code: crm.CodeUnavailable, Op: op, Item: f.path, Err: errors.Join(f.writeErr, err),
		Message: "writes are rejected because an earlier write may not have reached the disk; " +
			"check the disk; the node resumes automatically once a sync succeeds"}
}

// RecoverSync makes the file's visible state durable after a failed sync. If no sync has failed, it
// returns immediately. Writers recover automatically, but code that only reads must call it before sending
// the data elsewhere. It waits for open transactions, so the caller must have none.
func (f *File) RecoverSync() error {
	if !f.syncFailed.Load() {
		return nil
	}
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	return f.ensureWritable("recover")
}

// syncAndReopen syncs and reopens the file. The caller must hold f.writerMu. f.bolt is nil if an earlier
// attempt or a file replacement failed partway. Reopening is needed because after a failed commit, bbolt
// may reuse pages that readers of the previous state are still reading.
func (f *File) syncAndReopen() error {
	if errors.Is(f.writeErr, errSyncInterrupted) {
		return f.writeErr
	}
	if f.wal != nil {
		_ = f.wal.collect() // repeated by start
	}
	if err := f.reopen(); err != nil {
		return err
	}
	if f.wal != nil { // the buffers have every visible write, whatever the segments have
		if err := f.wal.start(); err != nil {
			return err
		}
	}
	f.writeErr = nil
	f.syncFailed.Store(false)
	f.opts.Logger.Warn("recovered from disk sync failure; writes are accepted again", "file", f.path)
	if f.opts.OnSyncFailure != nil {
		f.opts.OnSyncFailure(nil)
	}
	return nil
}

// reopen makes the bbolt file durable and opens it again.
func (f *File) reopen() error {
	f.swapMu.Lock()
	defer f.swapMu.Unlock()
	if f.bolt != nil {
		if err := f.makeDurable(); err != nil {
			return err
		}
		if err := f.bolt.Close(); err != nil {
			return err
		}
		f.bolt = nil
	} else if err := f.sync(filepath.Dir(f.path)); err != nil {
		return err
	}
	if err := f.verify(f.path); err != nil {
		return err
	}
	db, err := f.open(f.path)
	if err != nil {
		return err
	}
	f.setBolt(db)
	return nil
}

// rewriteMetaPages rewrites both meta pages of an open file. After a failed fsync, operating systems mark
// the pages clean, so the next fsync succeeds without writing them (Rebello et al., "Can Applications
// Recover from fsync Failures?", 2020). The data pages that a meta page refers to were synced before it
// was written.
func (f *File) rewriteMetaPages() error {
	file, err := os.OpenFile(f.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	metaPages := make([]byte, 2*f.pageSize)
	_, err = file.ReadAt(metaPages, 0)
	if err == nil {
		_, err = file.WriteAt(metaPages, 0)
	}
	return errors.Join(err, file.Close())
}
