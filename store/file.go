package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store/internal/boltfile"
)

// Options configures a file. The zero value is suitable for production.
type Options struct {
	Site            string            // name of the node's site, whose language orders lists; "" keeps the order that the file has
	Logger          *slog.Logger      // nil disables logging
	ReadOnly        bool              // shares the file with other read-only users; the file must exist
	GrowBytes       int               // step by which the file grows; 0 means 16 MiB
	InitialMmap     int               // initial mmap size in bytes; growing past it waits for readers. 0 means 1 GiB for a base, 64 MiB for a journal
	MaxSize         int               // bytes the file may grow to; 0: no limit
	NoSync          bool              // skip fsync; for tests, and for bulk loads into a file that may be lost in a crash
	OnCommit        func(CommitStats) // called after each commit, in the committing goroutine
	OnSyncFailure   func(error)       // called in the writing goroutine when the sync of a visible write fails, and with nil after recovery
	MaxHistoryBytes int               // bytes of field history that a base file keeps, dropping the oldest first; 0 means DefaultMaxHistoryBytes
	MaxEvents       int               // events that a base file keeps, dropping the oldest first; 0 means DefaultMaxEvents
	WriteAheadLog   bool              // commit to a write-ahead log, which suits many small commits; always on for a journal
	CheckpointBytes int               // size of the write-ahead log at which a checkpoint begins; 0 means DefaultCheckpointBytes
	Disk            *Disk             // fault injection hooks for tests; nil in production
}

// lockTimeout limits the wait for another process to release the file lock.
const lockTimeout = time.Second

// A file is an open base or journal file.
type file struct {
	path string
	kind fileKind
	opts Options

	wal    *wal   // nil if commits go straight to bbolt
	onSwap func() // optional; called after the file is replaced, before the new one is visible

	nextMu   sync.Mutex   // held while waiting to begin a writable transaction, so that a writer cannot go twice in a row meanwhile
	writerMu sync.Mutex   // held by the writable transaction, and while the file is replaced
	writeErr error        // non-nil while writes are rejected; protected by writerMu
	swapMu   sync.RWMutex // read-locked by each transaction, write-locked to replace or close the bolt field
	bolt     *bolt.DB     // nil once closed
	pageSize int          // of bolt, whose Info method reads the mapping and so crashes during a remap

	syncFailed atomic.Bool // whether writeErr is set because a sync failed, rather than because a Disk hook panicked; readable without holding writerMu

	lastCommitID atomic.Int64 // ID of the last transaction that began to commit; set before its writes are visible

	statsMu sync.Mutex // protects stats
	stats   Stats      // the commit counters

	changes changeLog
	readers readTxTracker
}

func openFile(path string, k fileKind, o Options) (*file, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.InitialMmap == 0 {
		o.InitialMmap = 64 << 20
		if k == baseFile {
			o.InitialMmap = 1 << 30
		}
	}
	f := &file{path: path, kind: k, opts: o}
	existed := true
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) && !o.ReadOnly {
		if err := o.Disk.runWithHooks(DiskCreate, path, f.create); err != nil {
			return nil, f.wrapError("create", err)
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
		if err := f.finishOpen(f.makeDurable); err != nil {
			return nil, err
		}
	}
	if err := f.finishOpen(f.openLog); err != nil {
		return nil, err
	}
	if !o.ReadOnly {
		f.removeTempFiles()
	}
	return f, nil
}

// finishOpen runs a final step of opening the file. If the step fails or a Disk hook panics, it closes the
// file, because the caller gets no handle to close.
func (f *file) finishOpen(step func() error) (err error) {
	done := false
	defer func() {
		if !done {
			err = errors.Join(err, f.Close())
		}
	}()
	if err := step(); err != nil {
		return f.wrapError("open", err)
	}
	done = true
	return nil
}

// makeDurable syncs the open file and its directory. A failed sync, or a process killed between a write or
// rename and its sync, can leave changes that are visible but not durable.
func (f *file) makeDurable() error {
	if err := errors.Join(f.rewriteMetaPages(), f.sync(f.path)); err != nil {
		return err
	}
	return f.sync(filepath.Dir(f.path))
}

// removeTempFiles removes temporary files left by a crash during create or Compact.
func (f *file) removeTempFiles() {
	for _, path := range []string{f.path + ".new", f.path + ".compact"} {
		if err := os.Remove(path); err == nil {
			f.opts.Logger.Info("removed leftover temporary file", "path", path)
		}
	}
}

// create builds the file under a temporary name and renames it, so that a crash never leaves an empty file
// that looks like data loss.
func (f *file) create() error {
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

func (f *file) initialize(tx *bolt.Tx) error {
	for _, b := range bucketsByFileKind[f.kind] {
		if _, err := tx.CreateBucket(b.topLevelName()); err != nil {
			return err
		}
	}
	b := tx.Bucket(bucketFormat.topLevelName())
	return errors.Join(b.Put([]byte("kind"), []byte(f.kind)), b.Put([]byte("format"), binary.BigEndian.AppendUint32(nil, formatVersion)))
}

func (f *file) boltOptions(readOnly bool) *bolt.Options {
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

func (f *file) openBolt(path string, o *bolt.Options) (*bolt.DB, error) {
	db, err := bolt.Open(path, 0o600, o)
	if err == nil && f.opts.GrowBytes > 0 {
		db.AllocSize = f.opts.GrowBytes
	}
	return db, err
}

func (f *file) setBolt(db *bolt.DB) { f.bolt, f.pageSize = db, db.Info().PageSize }

// open opens the file at path, which must have passed verify: bbolt does not validate the pages that it
// maps, so a corrupt page would crash the process.
func (f *file) open(path string) (*bolt.DB, error) {
	var db *bolt.DB
	err := f.recoverCorruption(func() (err error) {
		db, err = f.openBolt(path, f.boltOptions(f.opts.ReadOnly))
		return err
	})
	if err == nil {
		if info, serr := os.Stat(path); serr == nil {
			releaseMappedPages(db, info.Size())
		}
	}
	return db, f.wrapError("open", err)
}

// verify checks the page structure and the format of the file at path while holding a shared lock on it.
func (f *file) verify(path string) error {
	if info, err := os.Stat(path); err == nil && info.Size() == 0 {
		return f.corruptError("file", errors.New("the file is empty"))
	}
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: lockTimeout})
	switch {
	case errors.Is(err, berrors.ErrTimeout), errors.Is(err, os.ErrPermission), errors.Is(err, os.ErrNotExist):
		return f.wrapError("open", err)
	case err != nil:
		return f.corruptError("file", err)
	}
	defer db.Close()
	return f.recoverCorruption(func() error {
		if err := boltfile.Check(path); err != nil {
			return f.corruptError("file", err)
		}
		return db.View(f.checkFormat)
	})
}

func (f *file) checkFormat(tx *bolt.Tx) error {
	formatError := func(format string, args ...any) error {
		return &crm.Error{Code: crm.CodeFormat, Op: "open", Item: f.path, Message: fmt.Sprintf(format, args...)}
	}
	b := tx.Bucket(bucketFormat.topLevelName())
	if b == nil {
		return formatError("this bbolt file belongs to another application; use a different path")
	}
	if k := fileKind(b.Get([]byte("kind"))); k != f.kind {
		return formatError("this is a %q file, not a %s file; use a different path", string(k), f.kind)
	}
	v := b.Get([]byte("format"))
	if len(v) != 4 {
		return f.corruptError("format", errors.New("no version"))
	}
	switch n := binary.BigEndian.Uint32(v); {
	case n < formatVersion:
		return formatError("the file has format version %d but this binary supports only version %d; "+
			"export the data with the build that wrote the file, and import it into a new cluster",
			n, formatVersion)
	case n > formatVersion:
		return formatError("the file has format version %d but this binary supports only version %d; upgrade tradepost", n, formatVersion)
	}
	for _, want := range bucketsByFileKind[f.kind] {
		if tx.Bucket(want.topLevelName()) == nil {
			return f.corruptError("format", fmt.Errorf("bucket %s is missing", want.topLevelName()))
		}
	}
	return nil
}

// Path returns the path of the file.
func (f *file) Path() string { return f.path }
