package kv

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/store/boltfile"
	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// A logPosition says which log records follow the contents of the bbolt file.
type logPosition struct {
	salt   uint64 // 0 if none do
	commit int    // the last commit that the bbolt file has
}

var logPositionKey = []byte("log")

func putLogPosition(tx *bolt.Tx, pos logPosition) error {
	body := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, pos.salt), uint64(pos.commit))
	return tx.Bucket([]byte(FormatBucket)).Put(logPositionKey, checksum.Add(logPositionKey, body))
}

func (f *File) readLogPosition() (pos logPosition, err error) {
	err = f.RecoverCorruption(func() error {
		return f.bolt.View(func(tx *bolt.Tx) error {
			v := tx.Bucket([]byte(FormatBucket)).Get(logPositionKey)
			if v == nil {
				return nil
			}
			body, err := checksum.Verify(logPositionKey, v)
			if err != nil || len(body) != 16 {
				return f.CorruptError("log position", checksum.ErrMismatch)
			}
			pos = logPosition{binary.BigEndian.Uint64(body), int(binary.BigEndian.Uint64(body[8:]))}
			return nil
		})
	})
	return pos, err
}

// Checkpoint moves the commits in the write-ahead log, if there is one, to the bbolt file. Writers continue
// meanwhile. The file does this by itself as the log grows, and when it is closed.
func (f *File) Checkpoint() error {
	w := f.wal
	if w == nil {
		return nil
	}
	err := f.afterCheckpoint(func() error {
		switch {
		case w.segments[0] == nil:
			return w.checkpointAll(w.salt)
		case w.current.Load().activeBytes > 0:
			w.beginCheckpoint()
		}
		return nil
	})
	if err != nil {
		return err
	}
	return f.AwaitCheckpoint()
}

// AwaitCheckpoint waits for the background checkpoint, and repeats one that has failed. Even after an error, none is
// running. The file must have a write-ahead log, and the caller no open transaction.
func (f *File) AwaitCheckpoint() error { return f.afterCheckpoint(func() error { return nil }) }

// CheckpointRunning reports whether a background checkpoint may run during the writable transaction.
func (t *Tx) CheckpointRunning() bool { return t.f.wal != nil && t.f.wal.running != nil }

// afterCheckpoint waits for the background checkpoint, and then calls do with f.writerMu held and no frozen buffer.
func (f *File) afterCheckpoint(do func() error) error {
	f.wal.current.Load().background.wait()
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	if err := f.ensureWritable("checkpoint"); err != nil || f.bolt == nil || f.opts.ReadOnly {
		return err
	}
	err := f.wal.finishCheckpoint()
	if err == nil {
		err = do()
	}
	return f.WrapError("checkpoint", err)
}

// checkpointAll moves both buffers to bbolt. Later records will have the given salt.
func (w *wal) checkpointAll(salt uint64) error {
	if err := w.finishCheckpoint(); err != nil {
		return err
	}
	if s := w.current.Load(); salt == w.salt && len(s.active.buckets)+len(s.active.cleared) == 0 {
		return nil
	}
	// The segments keep their roles until this succeeds, so the active one may hold records of both buffers.
	s := w.freeze()
	writeErr := w.f.writeErr
	w.f.writeErr = errSyncInterrupted // if a Disk hook panics, the file's salt is unknown and the segments must stay
	err := w.f.writeCheckpoint(s.frozen, logPosition{salt, s.commit}, nil)
	if w.f.writeErr = writeErr; w.settle(err) != nil {
		return err
	}
	w.salt = salt
	if w.segments[0] != nil {
		w.rewind()
	}
	return nil
}

// rewind reuses the active segment, whose records must all be in bbolt.
func (w *wal) rewind() { w.segments[0].rewind(2 * maxBacklog * w.checkpointBytes()) }

// freeze replaces the active buffer with an empty one. There must be no frozen buffer.
func (w *wal) freeze() *snapshot {
	s := w.current.Load()
	s = &snapshot{frozen: s.active, commit: s.commit, hasFrozen: true, frozenCommit: s.commit, epoch: s.epoch + 1}
	w.current.Store(s)
	return s
}

// beginCheckpoint swaps the segments and checkpoints the frozen buffer in the background. collect waits for it.
func (w *wal) beginCheckpoint() {
	s := w.freeze()
	w.segments[0], w.segments[1] = w.segments[1], w.segments[0]
	w.rewind()
	pos := logPosition{w.salt, s.commit}
	if w.f.opts.Disk != nil { // hooks run in the goroutine of the operation
		_ = w.settle(w.f.writeCheckpoint(s.frozen, pos, nil))
		return
	}
	result, next := make(chan error, 1), *s
	c := &backgroundCheckpoint{wal: w, awaited: make(chan struct{}), ended: make(chan struct{})}
	w.running, next.background = result, c
	w.current.Store(&next)
	go func() {
		defer close(c.ended)
		result <- w.f.writeCheckpoint(s.frozen, pos, c.pace)
	}()
}

// Throttle waits for the background checkpoint if the next one is already due. Bulk writers call it between
// transactions, with none open. The log then never gets so far ahead that all commits must wait. The file
// must have a write-ahead log.
func (f *File) Throttle() {
	if s := f.wal.current.Load(); s.activeBytes >= f.wal.checkpointBytes() {
		s.background.wait()
	}
}

// collect waits for the background checkpoint, if there is one. The caller must have no open transaction,
// because bbolt waits for all of them when it grows its memory map.
func (w *wal) collect() error {
	if w.running == nil {
		return nil
	}
	w.current.Load().background.wait()
	err := <-w.running
	w.running = nil
	return w.settle(err)
}

// finishCheckpoint returns nil once there is no frozen buffer. It repeats a checkpoint that has failed.
func (w *wal) finishCheckpoint() error {
	if err := w.collect(); err != nil {
		return err
	}
	s := w.current.Load()
	if !s.hasFrozen {
		return nil
	}
	return w.settle(w.f.writeCheckpoint(s.frozen, logPosition{w.salt, s.frozenCommit}, nil))
}

// errCheckpointUnsynced marks a checkpoint that is visible in bbolt but may not be durable.
var errCheckpointUnsynced = errors.New("the checkpoint was not synced")

// settle handles the result of a checkpoint. After a failure, the frozen buffer and its records stay.
func (w *wal) settle(err error) error {
	switch {
	case errors.Is(err, errCheckpointUnsynced):
		_ = w.f.markUnsynced(err) // no commit is in doubt, because the log still has them all
	case err != nil:
		w.f.opts.Logger.Error("checkpoint failed; its writes stay in the write-ahead log", "file", w.f.path, "error", err)
	default:
		next := *w.current.Load()
		next.frozen, next.hasFrozen = buffer{}, false
		w.current.Store(&next)
	}
	return err
}

// writeCheckpoint writes b to bbolt, and then pos. It may run without f.writerMu: whoever closes or replaces
// f.bolt collects the checkpoint first. If pace is not nil, it is called with the bytes of each batch of rows.
//
// It uses several transactions, because edits wait for the disk while it syncs one. Until the last, the buffer
// hides the partial result from readers, and after a crash the log does: applying writes twice has the same result.
func (f *File) writeCheckpoint(b buffer, pos logPosition, pace func(written int)) error {
	return f.opts.Disk.runWithHooks(DiskCheckpoint, f.path, func() error {
		logBytes := int64(cmp.Or(f.opts.CheckpointBytes, DefaultCheckpointBytes))
		w := checkpointWriter{f: f, pace: pace, maxPages: max(minCheckpointPages, logBytes/logBytesPerPage)}
		defer w.rollback()
		err := f.RecoverCorruption(func() error { return w.write(b, pos) })
		if err != nil && w.tx != nil && f.commitVisible(w.id) {
			return fmt.Errorf("%w: %w", errCheckpointUnsynced, err)
		}
		return err
	})
}

// A transaction of a checkpoint changes about one page for every logBytesPerPage of Options.CheckpointBytes.
const (
	logBytesPerPage    = 32 << 10
	minCheckpointPages = 16
)

// A checkpointWriter holds the current transaction of a checkpoint.
type checkpointWriter struct {
	f        *File
	pace     func(written int)
	maxPages int64
	tx       *bolt.Tx // nil between transactions
	id       int      // of tx
	written  int      // bytes of keys and values in tx
	merger   blockMerger
}

func (w *checkpointWriter) write(b buffer, pos logPosition) error {
	if err := w.begin(); err != nil {
		return err
	}
	for name := range b.cleared {
		if err := recreateBucket(w.tx, []byte(name)); err != nil {
			return err
		}
	}
	var batch []Item
	for _, path := range slices.SortedFunc(maps.Keys(b.buckets), comparePaths) {
		for it := range b.buckets[path].inOrder {
			if batch = append(batch, it); len(batch) < rowsPerYield {
				continue
			}
			if err := w.writeBatch(path, batch); err != nil {
				return err
			}
			batch = batch[:0]
		}
		if err := w.writeBatch(path, batch); err != nil {
			return err
		}
		batch = batch[:0]
	}
	if err := putLogPosition(w.tx, pos); err != nil {
		return err
	}
	return w.commit()
}

func comparePaths(a, b Path) int {
	return cmp.Or(cmp.Compare(a.Top, b.Top), cmp.Compare(a.Nested, b.Nested))
}

// writeBatch applies ascending writes to a bucket, and begins the next transaction if this one is full.
func (w *checkpointWriter) writeBatch(path Path, writes []Item) (err error) {
	dst := w.tx.Bucket([]byte(path.Top))
	if dst == nil {
		panic(missingBucket(path.Top))
	}
	if path.Nested != "" {
		if dst, err = dst.CreateBucketIfNotExists([]byte(path.Nested)); err != nil {
			return err
		}
	}
	pagesBefore := w.changedPages()
	if err := w.merger.writeSorted(dst, w.f.format.isPacked(path.Top), slices.Values(writes)); err != nil {
		return err
	}
	size := 0
	for _, it := range writes {
		size += len(it.Key) + len(it.Value)
	}
	if len(writes) > 0 {
		dst.FillPercent = fillPercent(size, w.changedPages()-pagesBefore)
	}
	if w.written += size; w.pace != nil {
		w.pace(size)
	}
	if w.changedPages()+int64(w.written/os.Getpagesize()) < w.maxPages {
		return nil
	}
	if err := w.commit(); err != nil {
		return err
	}
	return w.begin()
}

// changedPages returns the number of existing pages that the transaction has changed.
func (w *checkpointWriter) changedPages() int64 {
	stats := w.tx.Stats()
	return stats.GetNodeCount()
}

// fillPercent returns where to split the full pages of a bucket, after size bytes were written to that many pages. Most
// keys increase, so a page that was split gets no further ones. But names and imported IDs are scattered, and an uneven
// split would leave one page nearly empty and the other about to be split again.
func fillPercent(size int, pages int64) float64 {
	const maxTreeDepth = 5
	if pages > maxTreeDepth && int64(size) < pages*int64(os.Getpagesize())/2 {
		return bolt.DefaultFillPercent
	}
	return boltfile.SequentialFillPercent
}

func (w *checkpointWriter) begin() (err error) {
	w.merger.release()
	if w.tx, err = w.f.beginBolt(true); err == nil {
		w.id, w.written = w.tx.ID(), 0
	}
	return err
}

func (w *checkpointWriter) commit() error {
	err := w.tx.Commit()
	if err == nil && w.f.opts.usesSyncHook() {
		err = w.f.sync(w.f.path)
	}
	if err == nil {
		w.tx = nil
	}
	return err
}

func (w *checkpointWriter) rollback() {
	if w.tx != nil {
		_ = w.tx.Rollback() // fails if the commit has already ended it
	}
}

func recreateBucket(tx *bolt.Tx, name []byte) error {
	err := tx.DeleteBucket(name)
	if err == nil {
		_, err = tx.CreateBucket(name)
	}
	return err
}
