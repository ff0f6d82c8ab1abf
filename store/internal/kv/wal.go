package kv

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
)

// DefaultCheckpointBytes is the default of Options.CheckpointBytes.
const DefaultCheckpointBytes = 8 << 20

// A wal is the write-ahead log of a file. A commit appends one record and syncs once, where a bbolt commit
// rewrites a page or more of every bucket that it changes and syncs twice. The writes stay in a buffer until a
// checkpoint moves them to bbolt, together with those of many other commits.
//
// There are two segments, each with a buffer. Commits go to the active one. When it is full the two change
// roles, and the frozen one is checkpointed in the background.
//
// Except for current, the fields are protected by File.writerMu.
type wal struct {
	f       *File
	current atomic.Pointer[snapshot]

	salt     uint64      // of the current records; 0 if the bbolt file is complete without the segments
	segments [2]*segment // the active segment first; nil until the log is started
	running  chan error  // receives the result of the background checkpoint; nil if there is none to collect
	scratch  []byte      // reused for records
}

// A snapshot is the committed state that bbolt may not have yet. It is immutable.
type snapshot struct {
	active, frozen buffer
	commit         int                   // number of the last commit
	hasFrozen      bool                  // a checkpoint is running or has failed
	frozenCommit   int                   // number of the last commit in frozen
	activeBytes    int64                 // size of the records of active
	background     *backgroundCheckpoint // the checkpoint of frozen; may be nil
	directID       int                   // bbolt's ID of the open transaction from BeginDirect, or 0
	epoch          int                   // incremented before bbolt gets any write that frozen does not have
}

// LogPaths returns the paths of the write-ahead log of the file at path. They exist from the first commit
// until the file is closed, and are part of it meanwhile.
func LogPaths(path string) [2]string { return [2]string{path + ".wal0", path + ".wal1"} }

// openLog loads the write-ahead log that a crash has left. If the file is to be used without one, it moves the
// log's commits to bbolt.
func (f *File) openLog() error {
	w := &wal{f: f}
	if err := w.load(); err != nil {
		return err
	}
	switch {
	case f.opts.WriteAheadLog || f.opts.ReadOnly && w.salt != 0:
		f.wal = w
	case w.salt != 0:
		return w.stop()
	}
	return nil
}

// stopLog makes the bbolt file complete by itself; see wal.stop. The caller must hold f.writerMu.
func (f *File) stopLog() error {
	if f.wal == nil || f.bolt == nil || f.opts.ReadOnly {
		return nil
	}
	return f.wal.stop()
}

// load replaces the snapshot with what the bbolt file and the segments hold.
func (w *wal) load() error {
	pos, err := w.f.readLogPosition()
	if err != nil {
		return err
	}
	d := newDraft(buffer{}, nil)
	if w.salt = pos.salt; pos.salt != 0 {
		if pos.commit, err = w.replay(d, pos); err != nil {
			return err
		}
	}
	w.current.Store(&snapshot{active: d.buffer, commit: pos.commit})
	return nil
}

// replay applies the records after pos to d and returns the number of the last. A damaged last record was
// being written during a crash and was never acknowledged. Any other one is corruption.
func (w *wal) replay(d *draft, pos logPosition) (last int, err error) {
	records := map[int][]byte{}
	for _, path := range LogPaths(w.f.path) {
		segment, err := w.readDurably(path)
		if errors.Is(err, os.ErrNotExist) {
			return 0, &crm.Error{Code: crm.CodeCorrupt, Op: "read write-ahead log", Item: w.f.path, Message: filepath.Base(path) +
				" is missing; it holds the latest edits, so copy it from the original directory; if it is lost, this file is unusable: " + w.f.format.Remedy}
		}
		if err != nil {
			return 0, err
		}
		findRecords(segment, pos.salt, records)
	}
	for last = pos.commit; records[last+1] != nil; last++ {
		if !d.replay(records[last+1]) {
			return 0, w.f.CorruptError("write-ahead log", fmt.Errorf("commit %d is malformed", last+1))
		}
	}
	for commit := range records {
		if commit > last {
			return 0, w.f.CorruptError("write-ahead log", fmt.Errorf("commit %d is damaged or missing", last+1))
		}
	}
	return last, nil
}

// readDurably returns the contents of a segment. It also writes them again and syncs them, for the reasons
// given at makeDurable and rewriteMetaPages.
func (w *wal) readDurably(path string) ([]byte, error) {
	segment, err := os.ReadFile(path)
	if err != nil || w.f.opts.ReadOnly {
		return segment, err
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	_, err = file.WriteAt(segment, 0)
	return segment, errors.Join(err, file.Close(), w.f.sync(path))
}

// start moves all buffered writes to bbolt and begins an empty log. The segments are created first, so that
// a file that refers to missing ones has lost them.
func (w *wal) start() error {
	w.closeSegments()
	var err error
	for i, path := range LogPaths(w.f.path) {
		// The log of a file that was deleted or replaced may hold data that has since been erased. An empty segment stays,
		// because the file may refer to it after a failed start.
		if err == nil && w.salt == 0 && fileSize(path) > 0 {
			err = os.Remove(path)
		}
		if err == nil {
			w.segments[i], err = openSegment(path)
		}
	}
	if err == nil {
		err = w.f.sync(filepath.Dir(w.f.path))
	}
	if err == nil {
		var salt [saltSize]byte
		rand.Read(salt[:]) // never fails
		err = w.checkpointAll(binary.BigEndian.Uint64(salt[:]) | 1)
	}
	if err != nil {
		w.closeSegments()
	}
	return err
}

// stop moves all buffered writes to bbolt and removes the segments, along with any deleted data in them. The
// next commit starts the log again.
func (w *wal) stop() error {
	w.closeSegments()
	if w.salt != 0 {
		if err := w.checkpointAll(0); err != nil {
			return err
		}
	}
	for _, path := range LogPaths(w.f.path) {
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// discard drops the buffers of a file that has been replaced.
func (w *wal) discard() {
	s := w.current.Load()
	w.salt = 0
	w.current.Store(&snapshot{commit: s.commit, epoch: s.epoch + 1})
}

func (w *wal) closeSegments() {
	for i, s := range w.segments {
		if s != nil {
			_ = s.file.Close() // every record was synced, or its commit has failed
		}
		w.segments[i] = nil
	}
}

func (w *wal) checkpointBytes() int64 {
	return int64(cmp.Or(w.f.opts.CheckpointBytes, DefaultCheckpointBytes))
}

// maxBacklog is the size of the active segment, in multiples of Options.CheckpointBytes, at which commits wait
// for the checkpoint of the frozen one. It bounds memory use and the work after a crash.
const maxBacklog = 2

// prepare runs before a writable transaction opens its snapshot. It starts the log, or begins or waits for a
// checkpoint, if necessary. If it fails, the transaction can read and write but not commit.
func (w *wal) prepare() error {
	if w.segments[0] == nil {
		return w.start()
	}
	if len(w.running) > 0 {
		_ = w.collect() // a failed checkpoint is repeated below, once commits cannot continue without it
	}
	if w.f.writeErr == nil && w.segments[0].used >= maxBacklog*w.checkpointBytes() {
		if err := w.finishCheckpoint(); err != nil {
			return err
		}
	}
	if w.f.writeErr == nil && w.segments[0].used >= w.checkpointBytes() && !w.current.Load().hasFrozen {
		w.beginCheckpoint()
	}
	return w.f.writeErr
}

// commit makes d durable and then visible. If the sync fails, d is visible too, because a crash may keep it.
func (w *wal) commit(d *draft) error {
	next, active := *w.current.Load(), w.segments[0]
	next.active, next.commit, next.activeBytes = d.buffer, next.commit+1, next.activeBytes+int64(len(d.record))
	sealRecord(d.record, w.salt, next.commit)
	if err := active.append(d.record, w.f.opts.MaxSize); err != nil {
		return err
	}
	if cap(d.record) <= maxSegmentGrowth {
		w.scratch = d.record
	}
	defer w.current.Store(&next)
	return w.f.finalSync(func() error {
		if w.f.opts.NoSync || w.f.opts.usesSyncHook() {
			return w.f.sync(active.file.Name())
		}
		return syncData(active.file)
	})
}
