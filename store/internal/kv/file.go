package kv

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// Options configures a File.
type Options struct {
	Logger          *slog.Logger // nil disables logging
	ReadOnly        bool         // shares the file with other read-only users; the file must exist
	GrowBytes       int          // step by which the file grows; 0 means 16 MiB
	InitialMmap     int          // initial mmap size in bytes; growing past it waits for readers
	MaxSize         int          // bytes the file may grow to; 0: no limit
	NoSync          bool         // skip fsync
	WriteAheadLog   bool         // commit to a write-ahead log, which suits many small commits
	CheckpointBytes int          // size of the log at which a checkpoint begins; 0 means DefaultCheckpointBytes
	Disk            *Disk        // fault injection hooks for tests; nil in production

	// OnSyncFailure, if set, is called in the writing goroutine when the sync of a visible write fails, and with nil
	// after recovery.
	OnSyncFailure func(error)
	// OnSwap, if set, is called after the file is replaced, before any transaction sees the new one. Commit numbers
	// may restart then.
	OnSwap func()
}

// lockTimeout limits the wait for another process to release the file lock.
const lockTimeout = time.Second

// A File is an open bbolt file with its write-ahead log, if it has one. It is safe for concurrent use.
type File struct {
	path   string
	format Format
	opts   Options

	wal *wal // nil if commits go straight to bbolt

	waiting  atomic.Int32 // the writable transactions that wait to begin
	writerMu fairMutex    // held by the writable transaction, and while the file is replaced
	writeErr error        // non-nil while writes are rejected; protected by writerMu
	swapMu   sync.RWMutex // read-locked by each transaction, write-locked to replace or close the bolt field
	bolt     *bolt.DB     // nil once closed
	pageSize int          // of bolt, whose Info method reads the mapping and so crashes during a remap

	syncFailed atomic.Bool // whether writeErr is set because a sync failed, rather than because a Disk hook panicked; readable without holding writerMu

	readers readTxTracker
}

// Open opens the file at path, creating it if needed. It verifies all pages, and replays a write-ahead log that a
// crash has left. The error code is locked, format, corrupt, disk_full, forbidden or not_found (no such directory).
func Open(path string, format Format, o Options) (*File, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	f := &File{path: path, format: format, opts: o, writerMu: make(fairMutex, 1)}
	existed := true
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) && !o.ReadOnly {
		if err := o.Disk.runWithHooks(DiskCreate, path, f.create); err != nil {
			return nil, f.WrapError("create", err)
		}
		existed = false
	}
	if err := f.verify(path); err != nil {
		return nil, err
	}
	db, err := f.open(path)
	if err != nil {
		return nil, err
	}
	f.setBolt(db)
	if existed && !o.ReadOnly {
		if err := f.FinishOpen(f.makeDurable); err != nil {
			return nil, err
		}
	}
	if err := f.FinishOpen(f.openLog); err != nil {
		return nil, err
	}
	if !o.ReadOnly {
		f.removeTempFiles()
	}
	return f, nil
}

// FinishOpen runs a final step of opening the file. If the step fails or a Disk hook panics, it closes the
// file, because the caller gets no handle to close.
func (f *File) FinishOpen(step func() error) (err error) {
	done := false
	defer func() {
		if !done {
			err = errors.Join(err, f.Close())
		}
	}()
	if err := step(); err != nil {
		return f.WrapError("open", err)
	}
	done = true
	return nil
}

// makeDurable syncs the open file and its directory. A failed sync, or a process killed between a write or
// rename and its sync, can leave changes that are visible but not durable.
func (f *File) makeDurable() error {
	if err := errors.Join(f.rewriteMetaPages(), f.sync(f.path)); err != nil {
		return err
	}
	return f.sync(filepath.Dir(f.path))
}

// removeTempFiles removes temporary files left by a crash during create or Compact.
func (f *File) removeTempFiles() {
	for _, path := range []string{f.path + ".new", f.path + ".compact"} {
		if err := os.Remove(path); err == nil {
			f.opts.Logger.Info("removed leftover temporary file", "path", path)
		}
	}
}

// create builds the file under a temporary name and renames it, so that a crash never leaves an empty file
// that looks like data loss.
func (f *File) create() error {
	path := f.path + ".new"
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	o := f.boltOptions(false)
	o.NoSync = true
	db, err := f.openBolt(path, o)
	if err != nil {
		return err
	}
	if err := errors.Join(db.Update(f.initialize), db.Close()); err != nil {
		return err
	}
	if err := f.sync(path); err != nil {
		return err
	}
	return f.renameIntoPlace(path)
}

func (f *File) boltOptions(readOnly bool) *bolt.Options {
	return &bolt.Options{
		Timeout:         lockTimeout,
		ReadOnly:        readOnly,
		NoFreelistSync:  true, // not writing the freelist cuts a commit after a large purge from 5 ms to 0.5 ms
		FreelistType:    bolt.FreelistMapType,
		InitialMmapSize: f.opts.InitialMmap,
		MaxSize:         f.opts.MaxSize,
		NoSync:          f.opts.NoSync || f.opts.usesSyncHook(),
		NoGrowSync:      f.opts.usesSyncHook(),
	}
}

func (f *File) openBolt(path string, o *bolt.Options) (*bolt.DB, error) {
	db, err := bolt.Open(path, 0o600, o)
	if err == nil && f.opts.GrowBytes > 0 {
		db.AllocSize = f.opts.GrowBytes
	}
	return db, err
}

func (f *File) setBolt(db *bolt.DB) { f.bolt, f.pageSize = db, db.Info().PageSize }

// open opens the file at path, which must have passed verify: bbolt does not validate the pages that it
// maps, so a corrupt page would crash the process.
func (f *File) open(path string) (*bolt.DB, error) {
	var db *bolt.DB
	err := f.RecoverCorruption(func() (err error) {
		db, err = f.openBolt(path, f.boltOptions(f.opts.ReadOnly))
		return err
	})
	if err == nil {
		if info, serr := os.Stat(path); serr == nil {
			releaseMappedPages(db, info.Size())
		}
	}
	return db, f.WrapError("open", err)
}

// verify checks the page structure and the format of the file at path while holding a shared lock on it.
func (f *File) verify(path string) error {
	if info, err := os.Stat(path); err == nil && info.Size() == 0 {
		return f.CorruptError("file", errors.New("the file is empty"))
	}
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: lockTimeout})
	switch {
	case errors.Is(err, berrors.ErrTimeout), errors.Is(err, os.ErrPermission), errors.Is(err, os.ErrNotExist):
		return f.WrapError("open", err)
	case err != nil:
		return f.CorruptError("file", err)
	}
	defer db.Close()
	return f.RecoverCorruption(func() error {
		if err := boltfile.Check(path); err != nil {
			return f.CorruptError("file", err)
		}
		return db.View(f.checkFormat)
	})
}

// Path returns the path of the file.
func (f *File) Path() string { return f.path }

// A fairMutex is granted in the order of arrival, so a writer cannot go twice in a row while another waits. Unlike
// a sync.Mutex, it also lets virtual time advance in tests while its holder waits for a timer. Its capacity must be 1.
type fairMutex chan struct{}

func (m fairMutex) Lock()   { m <- struct{}{} }
func (m fairMutex) Unlock() { <-m }
