package kv

import (
	"errors"
	"os"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// Close waits for open transactions and closes the file. Later calls do nothing. It first moves the
// write-ahead log into the file. If that fails, the log stays for the next open, and nothing is lost.
func (f *File) Close() error {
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
	return f.WrapError("close", err)
}

// Replace puts the file at newPath in place of this one. It must be on the same volume, and the caller must have
// verified it by opening and closing it. Replace waits for open transactions. A crash leaves either file.
func (f *File) Replace(newPath string) error {
	return f.WrapError("replace", f.opts.Disk.runWithHooks(DiskReplace, f.path, func() error {
		if err := f.sync(newPath); err != nil {
			return err
		}
		f.writerMu.Lock()
		defer f.writerMu.Unlock()
		if err := f.ensureWritable("replace"); err != nil {
			return err
		}
		if err := f.stopLog(); err != nil && crm.CodeOf(err) != crm.CodeCorrupt { // a corrupt file must be replaceable
			return err
		}
		return f.swapFile(newPath)
	}))
}

// swapFile replaces the open file with the one at newPath, which must be verified and synced. The caller
// must hold f.writerMu, and have called stopLog. The new file must have no write-ahead log.
func (f *File) swapFile(newPath string) error {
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
	if renamed := renameErr == nil || crm.CodeOf(renameErr) == crm.CodeUnsynced; renamed && f.wal != nil {
		f.wal.discard()
	}
	if f.opts.OnSwap != nil {
		f.opts.OnSwap()
	}
	db, err := f.open(f.path)
	if err != nil {
		return errors.Join(renameErr, f.markUnsynced(err)) // syncAndReopen will reopen the file
	}
	f.setBolt(db)
	f.opts.Logger.Info("file replaced", "path", f.path, "bytes", fileSize(f.path))
	return renameErr
}

// Compact rewrites the file without its free pages, so that no bytes of deleted data remain. It blocks
// writers throughout, and readers only while the files are swapped.
func (f *File) Compact() error { return f.rewrite("compact", f.copyTo) }

// Rewrite is like Compact, but build writes the new file. It may read the old one in read transactions, and must
// finish the Writer with all buckets of the format and a copy of [FormatBucket]. If it fails or is interrupted, the
// file is unchanged. op names the operation in errors.
func (f *File) Rewrite(op string, build func(*boltfile.Writer) error) error {
	return f.rewrite(op, func(path string) error {
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		w := boltfile.NewWriter(file, boltfile.WriterOptions{MaxSize: f.opts.MaxSize, NoSync: f.opts.NoSync})
		err = build(w)
		w.Abort()
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
		return f.sync(path)
	})
}

// rewrite replaces the file with the one that write creates and syncs.
func (f *File) rewrite(op string, write func(path string) error) error {
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	if err := f.ensureWritable(op); err != nil {
		return err
	}
	if err := f.stopLog(); err != nil {
		return f.WrapError(op, err)
	}
	return f.WrapError(op, f.opts.Disk.runWithHooks(DiskCompact, f.path, func() error {
		path := f.path + ".compact"
		if err := write(path); err != nil {
			return errors.Join(err, os.Remove(path))
		}
		return f.swapFile(path)
	}))
}

func (f *File) copyTo(path string) error {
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
	err = f.RecoverCorruption(func() error { return bolt.Compact(dst, f.bolt, txBytes) })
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
