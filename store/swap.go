package store

import (
	"errors"
	"os"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

// Close waits for open transactions and closes the file. Later calls do nothing. It first moves the
// write-ahead log into the file. If that fails, the log stays for the next open, and nothing is lost.
func (f *file) Close() error {
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	if w := f.wal; w != nil && f.bolt != nil && !f.opts.ReadOnly {
		if w.collect() == nil && f.writeErr == nil {
			_ = w.stop() // settle has logged the failure
		}
		w.closeSegments()
	}
	f.swapMu.Lock()
	defer f.swapMu.Unlock()
	f.writeErr = nil
	f.syncFailed.Store(false)
	if f.bolt == nil {
		return nil
	}
	err := f.bolt.Close()
	f.bolt = nil
	return f.wrapError("close", err)
}

// replace puts the verified file at newPath in place of this one.
func (f *file) replace(newPath string) error {
	return f.wrapError("replace", f.opts.Disk.runWithHooks(DiskReplace, f.path, func() error {
		if err := f.sync(newPath); err != nil {
			return err
		}
		f.writerMu.Lock()
		defer f.writerMu.Unlock()
		if err := f.ensureWritable("replace"); err != nil {
			return err
		}
		if err := f.stopLog(); err != nil {
			return err
		}
		return f.swapFile(newPath)
	}))
}

// swapFile replaces the open file with the one at newPath, which must be verified and synced. The caller
// must hold f.writerMu, and neither file may have a write-ahead log.
func (f *file) swapFile(newPath string) error {
	f.swapMu.Lock()
	defer f.swapMu.Unlock()
	if f.bolt == nil {
		return berrors.ErrDatabaseNotOpen
	}
	if err := f.bolt.Close(); err != nil {
		return err
	}
	f.bolt = nil
	renameErr := f.renameIntoPlace(newPath)
	f.changes.reset()
	if f.onSwap != nil {
		f.onSwap()
	}
	db, err := f.open(f.path)
	if err != nil {
		return errors.Join(renameErr, f.markUnsynced(err)) // syncAndReopen will reopen the file
	}
	f.setBolt(db)
	f.opts.Logger.Info("file replaced", "path", f.path, "bytes", fileSize(f.path))
	return renameErr
}

// Compact rewrites the file without its free pages, so that no bytes of purged records remain. It blocks
// writers throughout, and readers only while the files are swapped.
func (f *file) Compact() error {
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	if err := f.ensureWritable("compact"); err != nil {
		return err
	}
	if err := f.stopLog(); err != nil {
		return f.wrapError("compact", err)
	}
	return f.wrapError("compact", f.opts.Disk.runWithHooks(DiskCompact, f.path, func() error {
		path := f.path + ".compact"
		if err := f.copyTo(path); err != nil {
			return errors.Join(err, os.Remove(path))
		}
		return f.swapFile(path)
	}))
}

func (f *file) copyTo(path string) error {
	f.swapMu.RLock()
	defer f.swapMu.RUnlock()
	if f.bolt == nil {
		return berrors.ErrDatabaseNotOpen
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	o := f.boltOptions(false)
	o.NoSync = true
	dst, err := f.openBolt(path, o)
	if err != nil {
		return err
	}
	const txBytes = 16 << 20
	err = f.recoverCorruption(func() error { return bolt.Compact(dst, f.bolt, txBytes) })
	if err := errors.Join(err, dst.Close()); err != nil {
		return err
	}
	return f.sync(path)
}

func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
