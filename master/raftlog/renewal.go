package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// A renewableLog is a log store whose files can be written anew without the entries that were
// dropped, while Raft runs over it: a segment of raft-wal keeps their bytes until it is full and
// all of it is dropped, and bbolt until it needs the pages.
type renewableLog struct {
	open    func() (Store, error)
	rewrite func() error // of the closed files; a crash leaves the old ones or the new ones

	mu  sync.RWMutex // held by each call, exclusively while the files are renewed
	log Store
}

func openRenewable(open func() (Store, error), rewrite func() error) (Store, error) {
	log, err := open()
	if err != nil {
		return nil, err
	}
	return &renewableLog{open: open, rewrite: rewrite, log: log}, nil
}

// Renew rewrites the files of a log from [Open] without the entries that were dropped. It does
// nothing to a log that has no files.
func Renew(log Store) error {
	if r, ok := log.(*renewableLog); ok {
		return r.renew()
	}
	return nil
}

// renew writes the files anew. If they cannot be opened again the log is closed for good, over
// which this master ends at its next use.
func (r *renewableLog) renew() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.log.Close(); err != nil {
		return err
	}
	failed := r.rewrite()
	log, err := r.open()
	if err == nil {
		r.log = log
	}
	return errors.Join(failed, err)
}

// with runs a call of the log that is open now.
func with[T any](r *renewableLog, do func(Store) (T, error)) (T, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return do(r.log)
}

func (r *renewableLog) do(call func(Store) error) error {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return call(r.log)
}

func (r *renewableLog) IsMonotonic() bool { return true }

func (r *renewableLog) FirstIndex() (uint64, error) { return with(r, Store.FirstIndex) }

func (r *renewableLog) LastIndex() (uint64, error) { return with(r, Store.LastIndex) }

func (r *renewableLog) Close() error { return r.do(Store.Close) }

func (r *renewableLog) GetLog(index uint64, log *raft.Log) error {
	return r.do(func(l Store) error { return l.GetLog(index, log) })
}

func (r *renewableLog) StoreLog(log *raft.Log) error {
	return r.do(func(l Store) error { return l.StoreLog(log) })
}

func (r *renewableLog) StoreLogs(logs []*raft.Log) error {
	return r.do(func(l Store) error { return l.StoreLogs(logs) })
}

func (r *renewableLog) DeleteRange(low, high uint64) error {
	return r.do(func(l Store) error { return l.DeleteRange(low, high) })
}

func (r *renewableLog) Set(key, val []byte) error {
	return r.do(func(l Store) error { return l.Set(key, val) })
}

func (r *renewableLog) Get(key []byte) ([]byte, error) {
	return with(r, func(l Store) ([]byte, error) { return l.Get(key) })
}

func (r *renewableLog) SetUint64(key []byte, val uint64) error {
	return r.do(func(l Store) error { return l.SetUint64(key, val) })
}

func (r *renewableLog) GetUint64(key []byte) (uint64, error) {
	return with(r, func(l Store) (uint64, error) { return l.GetUint64(key) })
}

// rewriteWAL copies what is left of the first segment of the raft-wal log in dir to a new one. The
// others have no entry that was dropped. One write of the metadata puts it in place; raft-wal
// removes a file that no metadata name.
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
		return fmt.Errorf("write the first segment of raft log %s anew: %w", dir, err)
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

// rewriteBolt copies the log at path without its free pages.
func rewriteBolt(path string) error {
	next := path + ".new"
	if err := os.Remove(next); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	src, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	dst, err := bolt.Open(next, 0o600, nil)
	if err == nil {
		err = errors.Join(bolt.Compact(dst, src, 1<<20), dst.Close())
	}
	if err := errors.Join(err, src.Close()); err != nil {
		return errors.Join(fmt.Errorf("write raft log %s anew: %w", path, err), os.Remove(next))
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}
