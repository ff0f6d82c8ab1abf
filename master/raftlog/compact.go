package raftlog

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// A compactableLog is a log store whose files can be rewritten without the dropped entries while Raft is
// running. Without a rewrite, raft-wal keeps the bytes of dropped entries until the segment is full and
// entirely dropped.
type compactableLog struct {
	open func() (Store, error)
	dir  string

	mu  sync.RWMutex // read-locked by each call, write-locked during compaction
	log Store
}

// Compact rewrites the files of a log from [Open] without the dropped entries. It does nothing to an
// in-memory log.
func Compact(log Store) error {
	if r, ok := log.(*compactableLog); ok {
		return r.compact()
	}
	return nil
}

// compact rewrites the files. If they cannot be reopened, the log stays closed and the master stops the
// next time it uses the log.
func (c *compactableLog) compact() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.log.Close(); err != nil {
		return err
	}
	rewriteErr := rewriteWAL(c.dir)
	log, err := c.open()
	if err == nil {
		c.log = log
	}
	return errors.Join(rewriteErr, err)
}

// withLog calls do with the currently open log.
func withLog[T any](r *compactableLog, do func(Store) (T, error)) (T, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return do(r.log)
}

func (c *compactableLog) do(call func(Store) error) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return call(c.log)
}

func (c *compactableLog) IsMonotonic() bool { return true }

func (c *compactableLog) FirstIndex() (uint64, error) { return withLog(c, Store.FirstIndex) }

func (c *compactableLog) LastIndex() (uint64, error) { return withLog(c, Store.LastIndex) }

func (c *compactableLog) Close() error { return c.do(Store.Close) }

func (c *compactableLog) GetLog(index uint64, log *raft.Log) error {
	return c.do(func(l Store) error { return l.GetLog(index, log) })
}

func (c *compactableLog) StoreLog(log *raft.Log) error {
	return c.do(func(l Store) error { return l.StoreLog(log) })
}

func (c *compactableLog) StoreLogs(logs []*raft.Log) error {
	return c.do(func(l Store) error { return l.StoreLogs(logs) })
}

func (c *compactableLog) DeleteRange(low, high uint64) error {
	return c.do(func(l Store) error { return l.DeleteRange(low, high) })
}

func (c *compactableLog) Set(key, val []byte) error {
	return c.do(func(l Store) error { return l.Set(key, val) })
}

func (c *compactableLog) Get(key []byte) ([]byte, error) {
	return withLog(c, func(l Store) ([]byte, error) { return l.Get(key) })
}

func (c *compactableLog) SetUint64(key []byte, val uint64) error {
	return c.do(func(l Store) error { return l.SetUint64(key, val) })
}

func (c *compactableLog) GetUint64(key []byte) (uint64, error) {
	return withLog(c, func(l Store) (uint64, error) { return l.GetUint64(key) })
}

// rewriteWAL copies the remaining entries of the first segment of the raft-wal log in dir to a new
// segment. No other segment contains dropped entries. A single metadata write replaces the old segment with
// the new one, and raft-wal deletes any file that the metadata does not list.
func rewriteWAL(dir string) (err error) {
	if err := finishRotation(dir); err != nil {
		return err
	}
	var meta metadb.BoltMetaDB
	state, err := meta.Load(dir)
	if err != nil {
		return fmt.Errorf("read the segments of raft log %s: %w", dir, err)
	}
	defer func() { err = errors.Join(err, meta.Close()) }()
	if len(state.Segments) == 0 || state.Segments[0].MinIndex == state.Segments[0].BaseIndex {
		return nil
	}
	old := state.Segments[0]
	filer := segment.NewFiler(dir, fs.New())
	entries, err := entriesOf(filer, old)
	if err != nil {
		return fmt.Errorf("read the first segment of raft log %s: %w", dir, err)
	}
	next := old
	next.ID, next.BaseIndex, next.CreateTime = state.NextSegmentID, old.MinIndex, time.Now()
	w, err := filer.Create(next)
	if err != nil {
		return err
	}
	err = w.Append(entries)
	if err == nil && !old.SealTime.IsZero() {
		next.IndexStart, err = w.ForceSeal()
	}
	if err := errors.Join(err, w.Close()); err != nil {
		return fmt.Errorf("rewrite the first segment of raft log %s: %w", dir, err)
	}
	state.NextSegmentID++
	state.Segments[0] = next
	if err := meta.CommitState(state); err != nil {
		return err
	}
	return filer.Delete(old.BaseIndex, old.ID)
}

// entriesOf reads the entries of a segment that were not dropped.
func entriesOf(filer *segment.Filer, info types.SegmentInfo) (entries []types.LogEntry, err error) {
	var r types.SegmentReader
	last := info.MaxIndex
	if info.SealTime.IsZero() {
		tail, err := filer.RecoverTail(info)
		if err != nil {
			return nil, err
		}
		r, last = tail, tail.LastIndex()
	} else if r, err = filer.Open(info); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	for i := info.MinIndex; i <= last; i++ {
		b, err := r.GetLog(i)
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", i, err)
		}
		entries = append(entries, types.LogEntry{Index: i, Data: append([]byte(nil), b.Bs...)})
		b.Close()
	}
	return entries, nil
}
