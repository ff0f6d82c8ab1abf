package store

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/store/internal/kv"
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
	CheckpointBytes int               // size of the write-ahead log at which a checkpoint begins; 0 means 16 MiB for a base, 8 MiB for a journal
	Disk            *Disk             // fault injection hooks for tests; nil in production
}

type (
	// A Disk is a set of hooks that lets tests observe durable writes and inject faults; see [kv.Disk].
	Disk = kv.Disk
	// A DiskOp is one kind of operation that a Disk sees.
	DiskOp = kv.DiskOp
)

// The operations that are reported to a [Disk].
const (
	DiskCommit     = kv.DiskCommit
	DiskCreate     = kv.DiskCreate
	DiskReplace    = kv.DiskReplace
	DiskCompact    = kv.DiskCompact
	DiskCheckpoint = kv.DiskCheckpoint
)

// LogPaths returns the paths of the write-ahead log of the file at path. They exist from the first commit
// until the file is closed, and are part of it meanwhile.
func LogPaths(path string) [2]string { return kv.LogPaths(path) }

// A file holds the state and methods that DB and Journal share.
type file struct {
	kv   *kv.File // not embedded, so that other packages cannot write to buckets directly
	kind fileKind
	opts Options

	onSwap func() // optional; called after the file is replaced, before the new one is visible

	lastCommitID atomic.Int64 // ID of the last transaction that began to commit; set before its writes are visible

	statsMu sync.Mutex // protects stats
	stats   Stats      // the commit counters

	changes changeLog
}

// baseCheckpointBytes is twice the default, because a base is much larger than a journal. A checkpoint of scattered keys,
// such as those of an import, rewrites most pages of their entity regardless of its own size.
const baseCheckpointBytes = 2 * kv.DefaultCheckpointBytes

func openFile(path string, k fileKind, o Options) (_ *file, err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.InitialMmap == 0 {
		o.InitialMmap = 64 << 20
		if k == baseFile {
			o.InitialMmap = 1 << 30
		}
	}
	if o.CheckpointBytes == 0 && k == baseFile {
		o.CheckpointBytes = baseCheckpointBytes
	}
	f := &file{kind: k, opts: o}
	f.kv, err = kv.Open(path, k.format(), kv.Options{
		Logger:          o.Logger,
		ReadOnly:        o.ReadOnly,
		GrowBytes:       o.GrowBytes,
		InitialMmap:     o.InitialMmap,
		MaxSize:         o.MaxSize,
		NoSync:          o.NoSync,
		WriteAheadLog:   o.WriteAheadLog || k == journalFile,
		CheckpointBytes: o.CheckpointBytes,
		Disk:            o.Disk,
		OnSyncFailure:   o.OnSyncFailure,
		OnSwap:          f.resetAfterSwap,
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (f *file) resetAfterSwap() {
	f.changes.reset()
	if f.onSwap != nil {
		f.onSwap()
	}
}

// Path returns the path of the file.
func (f *file) Path() string { return f.kv.Path() }

// Close waits for open transactions and closes the file; see [kv.File.Close].
func (f *file) Close() error { return f.kv.Close() }

// Checkpoint moves the commits in the write-ahead log to the file itself; see [kv.File.Checkpoint].
func (f *file) Checkpoint() error { return f.kv.Checkpoint() }

// Compact rewrites the file without its free pages, so that no bytes of purged records remain. It blocks writers.
func (f *file) Compact() error { return f.kv.Compact() }

// Wipe erases the bytes of deleted data from a file that is too large to compact while it is in use. After an error
// with code unavailable it should be retried; see [kv.File.Wipe].
func (f *file) Wipe(ctx context.Context) error { return f.kv.Wipe(ctx) }

// RecoverSync makes the file's visible state durable if a sync has failed. Code that only reads must call it, with no
// open transaction, before sending the data elsewhere; see [kv.File.RecoverSync].
func (f *file) RecoverSync() error { return f.kv.RecoverSync() }
