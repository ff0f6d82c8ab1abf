// Package raftfault injects faults into the disk ([Disk]) and the connections ([Injector]) of a Raft node.
package raftfault

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// A Disk simulates the disk of one master's Raft log and survives restarts. A raft-wal log on it
// writes to memory, which tracks unsynced bytes. Writes can hang or fail.
type Disk struct {
	mu            sync.Mutex // protects the rest
	files         map[string]*diskFile
	state         types.PersistentState
	stable        map[string][]byte
	stalled       chan struct{} // if not nil, writes block until it is closed
	writeErr      error         // if not nil, writes fail with it
	ignoresSync   bool          // fsync does nothing
	modifyEntry   func(*raft.Log)
	BeforeDelete  func()        // called before entries are deleted; may be nil
	ProcessKilled chan struct{} // closed when the process that uses the disk is killed
}

// A diskFile holds a file's contents as the process sees them and as they would be after a crash.
type diskFile struct {
	cached, durable            []byte
	unsyncedStart, unsyncedEnd int // the byte range that may be unsynced
}

// NewDisk returns an empty Disk.
func NewDisk() *Disk {
	return &Disk{files: map[string]*diskFile{}, stable: map[string][]byte{}}
}

// Open opens a raft-wal log with small segments.
func (d *Disk) Open(panicked func(error)) (raftlog.Store, error) {
	d.ProcessKilled = make(chan struct{})
	log, err := wal.Open("wal", wal.WithMetaStore(faultMetaStore{d}), wal.WithSegmentFiler(segment.NewFiler("wal", faultFS{d})),
		wal.WithSegmentSize(8<<10), wal.WithLogger(hclog.NewNullLogger()))
	if err != nil {
		return nil, err
	}
	return &faultLog{log, d, panicked}, nil
}

// Stall blocks writes until release is called.
func (d *Disk) Stall() (release func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stalled := make(chan struct{})
	d.stalled = stalled
	return sync.OnceFunc(func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.stalled == stalled {
			d.stalled = nil
		}
		close(stalled)
	})
}

// SetWriteError makes writes fail with err, or succeed again if err is nil.
func (d *Disk) SetWriteError(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeErr = err
}

// IgnoreSync turns fsync into a no-op, so that a crash can lose later writes.
func (d *Disk) IgnoreSync(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ignoresSync = on
}

// SetEntryModifier makes the disk call modify on every entry before storing it. The modified entry gets a
// valid checksum.
func (d *Disk) SetEntryModifier(modify func(*raft.Log)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.modifyEntry = modify
}

// Crash keeps a random prefix of each file's unsynced bytes and discards the rest.
func (d *Disk) Crash(rng *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeErr = nil
	for _, name := range d.names() {
		f := d.files[name]
		if f.unsyncedEnd > f.unsyncedStart {
			cut := f.unsyncedStart + rng.IntN(f.unsyncedEnd-f.unsyncedStart+1)
			copy(f.durable[f.unsyncedStart:cut], f.cached[f.unsyncedStart:cut])
		}
		copy(f.cached, f.durable)
		f.unsyncedStart, f.unsyncedEnd = 0, 0
	}
}

func (d *Disk) names() (names []string) {
	for name := range d.files {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// FlipRandomBit inverts one random stored bit. It returns false if the disk is empty.
func (d *Disk) FlipRandomBit(rng *rand.Rand) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	type location struct {
		file *diskFile
		at   int
	}
	var locations []location
	for _, name := range d.names() {
		f := d.files[name]
		for at, b := range f.durable {
			if b != 0 {
				locations = append(locations, location{f, at})
			}
		}
	}
	if len(locations) == 0 {
		return false
	}
	p, bit := locations[rng.IntN(len(locations))], byte(1)<<rng.IntN(8)
	p.file.durable[p.at] ^= bit
	p.file.cached[p.at] ^= bit
	return true
}

// checkWrite blocks while the disk is stalled, then returns the injected error, if any.
func (d *Disk) checkWrite() error {
	d.mu.Lock()
	stalled := d.stalled
	d.mu.Unlock()
	if stalled != nil {
		<-stalled
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writeErr
}

// A faultLog is a log on a Disk.
type faultLog struct {
	raftlog.Store
	disk    *Disk
	onPanic func(error)
}

func (l *faultLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

func (l *faultLog) StoreLogs(logs []*raft.Log) error {
	l.disk.mu.Lock()
	modifyEntry := l.disk.modifyEntry
	l.disk.mu.Unlock()
	if modifyEntry != nil {
		logs = slices.Clone(logs)
		for i, log := range logs {
			// Recompute the checksum so that the modified entry is valid.
			var other raft.Log
			scratch := &raftlog.Checksummed{Store: raftlog.MemoryStore{InmemStore: raft.NewInmemStore()}}
			if err := errors.Join(scratch.Store.StoreLog(log), scratch.GetLog(log.Index, &other)); err != nil {
				return err
			}
			modifyEntry(&other)
			logs[i] = new(raft.Log)
			if err := errors.Join(scratch.StoreLog(&other), scratch.Store.GetLog(log.Index, logs[i])); err != nil {
				return err
			}
		}
	}
	if err := l.disk.checkWrite(); err != nil {
		return err
	}
	return l.Store.StoreLogs(logs)
}

func (l *faultLog) DeleteRange(low, high uint64) error {
	l.disk.mu.Lock()
	BeforeDelete := l.disk.BeforeDelete
	l.disk.mu.Unlock()
	if BeforeDelete != nil {
		BeforeDelete()
	}
	if err := l.disk.checkWrite(); err != nil {
		return err
	}
	return l.Store.DeleteRange(low, high)
}

func (l *faultLog) Set(key, val []byte) error {
	if err := l.disk.checkWrite(); err != nil {
		return err
	}
	return l.Store.Set(key, val)
}

// SetUint64 stores Raft's term. Raft panics if that fails, which ends the process. To simulate that, the
// caller blocks until the process is killed.
func (l *faultLog) SetUint64(key []byte, val uint64) error {
	if err := l.disk.checkWrite(); err != nil {
		l.onPanic(fmt.Errorf("panic: failed to save current term: %w", err))
		<-l.disk.ProcessKilled
	}
	return l.Store.SetUint64(key, val)
}

// faultFS implements raft-wal's file system on a Disk.
type faultFS struct{ d *Disk }

func (v faultFS) ListDir(string) ([]string, error) {
	v.d.mu.Lock()
	defer v.d.mu.Unlock()
	return v.d.names(), nil
}

func (v faultFS) Create(_, name string, size uint64) (types.WritableFile, error) {
	v.d.mu.Lock()
	defer v.d.mu.Unlock()
	if v.d.files[name] != nil {
		return nil, os.ErrExist
	}
	v.d.files[name] = &diskFile{cached: make([]byte, size), durable: make([]byte, size)}
	return fileHandle{v.d, v.d.files[name]}, nil
}

func (v faultFS) Delete(_, name string) error {
	v.d.mu.Lock()
	defer v.d.mu.Unlock()
	delete(v.d.files, name)
	return nil
}

func (v faultFS) OpenReader(dir, name string) (types.ReadableFile, error) {
	return v.OpenWriter(dir, name)
}

func (v faultFS) OpenWriter(_, name string) (types.WritableFile, error) {
	v.d.mu.Lock()
	defer v.d.mu.Unlock()
	if v.d.files[name] == nil {
		return nil, os.ErrNotExist
	}
	return fileHandle{v.d, v.d.files[name]}, nil
}

// A fileHandle is an open file on a Disk.
type fileHandle struct {
	d *Disk
	f *diskFile
}

func (h fileHandle) Close() error { return nil }

func (h fileHandle) ReadAt(p []byte, at int64) (int, error) {
	h.d.mu.Lock()
	defer h.d.mu.Unlock()
	if at >= int64(len(h.f.cached)) {
		return 0, io.EOF
	}
	n := copy(p, h.f.cached[at:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (h fileHandle) WriteAt(p []byte, at int64) (int, error) {
	h.d.mu.Lock()
	defer h.d.mu.Unlock()
	end := int(at) + len(p)
	if more := end - len(h.f.cached); more > 0 {
		h.f.cached = append(h.f.cached, make([]byte, more)...)
		h.f.durable = append(h.f.durable, make([]byte, more)...)
	}
	copy(h.f.cached[at:], p)
	if h.f.unsyncedStart == h.f.unsyncedEnd {
		h.f.unsyncedStart, h.f.unsyncedEnd = int(at), end
	} else {
		h.f.unsyncedStart, h.f.unsyncedEnd = min(h.f.unsyncedStart, int(at)), max(h.f.unsyncedEnd, end)
	}
	return len(p), nil
}

func (h fileHandle) Sync() error {
	h.d.mu.Lock()
	defer h.d.mu.Unlock()
	if h.d.ignoresSync {
		return nil
	}
	copy(h.f.durable[h.f.unsyncedStart:h.f.unsyncedEnd], h.f.cached[h.f.unsyncedStart:h.f.unsyncedEnd])
	h.f.unsyncedStart, h.f.unsyncedEnd = 0, 0
	return nil
}

// faultMetaStore implements raft-wal's metadata store on a Disk. The real one uses bbolt, so writes
// are atomic.
type faultMetaStore struct{ d *Disk }

func (m faultMetaStore) Load(string) (types.PersistentState, error) {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	return types.PersistentState{NextSegmentID: m.d.state.NextSegmentID, Segments: slices.Clone(m.d.state.Segments)}, nil
}

func (m faultMetaStore) CommitState(s types.PersistentState) error {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	m.d.state = types.PersistentState{NextSegmentID: s.NextSegmentID, Segments: slices.Clone(s.Segments)}
	return nil
}

func (m faultMetaStore) GetStable(key []byte) ([]byte, error) {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	return slices.Clone(m.d.stable[string(key)]), nil
}

func (m faultMetaStore) SetStable(key, val []byte) error {
	m.d.mu.Lock()
	defer m.d.mu.Unlock()
	m.d.stable[string(key)] = slices.Clone(val)
	return nil
}

func (m faultMetaStore) Close() error { return nil }
