package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/store"
)

// A Store holds Raft's log and stable storage. No implementation allows gaps, so Raft drops the whole log
// when it installs a snapshot. Keeping old entries below a gap can make Raft retry forever (hashicorp/raft
// issue 697).
type Store interface {
	raft.LogStore
	raft.MonotonicLogStore
	raft.StableStore
	io.Closer
}

var (
	// ErrUntrusted is wrapped by every error that requires a master to be quarantined.
	ErrUntrusted = errors.New("the files of this master cannot be trusted")
	// ErrCorrupt reports that stored bytes have changed since they were written.
	ErrCorrupt = fmt.Errorf("%w: corrupt", ErrUntrusted)
)

// Open opens or creates a log of the given kind in dir. The error wraps [ErrCorrupt] if the files are
// corrupt. A Memory log starts empty. segmentBytes is the preallocated size of a WAL's new files; 0 means 64 MiB.
func Open(kind Kind, dir string, segmentBytes int, logger hclog.Logger) (Store, error) {
	switch kind {
	case WAL:
		return openCompactable(func() (Store, error) { return openWAL(dir, segmentBytes, logger) }, func() error { return rewriteWAL(dir) })
	case Bolt:
		path := filepath.Join(dir, "log.db")
		if err := checkBoltFile(path); err != nil {
			return nil, err
		}
		return openCompactable(func() (Store, error) { return OpenBolt(path, false) }, func() error { return rewriteBolt(path) })
	case Memory:
		return MemoryStore{InmemStore: raft.NewInmemStore()}, nil
	}
	return nil, fmt.Errorf("raft log must be wal or bbolt, got %q", kind)
}

func openWAL(dir string, segmentBytes int, logger hclog.Logger) (Store, error) {
	if err := checkBoltFile(filepath.Join(dir, metadb.FileName), metadb.MetaBucket, metadb.StableBucket); err != nil {
		return nil, err
	}
	if err := finishRotation(dir); err != nil {
		return nil, err
	}
	w, err := wal.Open(dir, wal.WithLogger(logger), wal.WithSegmentSize(segmentBytes))
	if errors.Is(err, wal.ErrCorrupt) {
		return nil, fmt.Errorf("open raft log %s: %w: %w", dir, ErrCorrupt, err)
	}
	if err != nil {
		return nil, fmt.Errorf("open raft log %s: %w", dir, err)
	}
	return w, nil
}

// checkBoltFile refuses a corrupt file, on which bbolt would crash the process. A file that does not exist yet passes.
func checkBoltFile(path string, buckets ...string) error {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 && len(buckets) == 0 {
		return nil
	}
	corrupt := func(err error) error { return fmt.Errorf("open raft log %s: %w: %w", path, ErrCorrupt, err) }
	if err := store.CheckBoltFile(path); errors.As(err, new(*fs.PathError)) {
		return err
	} else if err != nil {
		return corrupt(err)
	}
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return fmt.Errorf("open raft log %s: %w", path, err)
	}
	defer db.Close()
	return db.View(func(tx *bolt.Tx) error {
		for _, name := range buckets {
			if tx.Bucket([]byte(name)) == nil {
				return corrupt(fmt.Errorf("bucket %s is missing", name))
			}
		}
		return nil
	})
}

// A MemoryStore is an in-memory log for simulations. To simulate a restart, reuse the same InmemStore.
type MemoryStore struct{ *raft.InmemStore }

func (MemoryStore) Close() error { return nil }

func (MemoryStore) IsMonotonic() bool { return true }

var (
	bucketLogs   = []byte("logs")   // index, 8 bytes -> term 8 ‖ type 1 ‖ appended Unix ns 8 ‖ extensions length 4 ‖ extensions ‖ data
	bucketStable = []byte("stable") // name -> bytes; numbers are 8 bytes; all big-endian
)

// A boltLog stores the log in a bbolt file. It is simple, and half as fast as raft-wal.
type boltLog struct{ db *bolt.DB }

// OpenBolt opens or creates a bbolt log. noSync turns fsync off, for tests.
func OpenBolt(path string, noSync bool) (Store, error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{
		Timeout: time.Second, NoSync: noSync, NoFreelistSync: true, FreelistType: bolt.FreelistMapType, InitialMmapSize: 1 << 28,
	})
	if err != nil {
		return nil, fmt.Errorf("open raft log %s: %w", path, err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		_, err1 := tx.CreateBucketIfNotExists(bucketLogs)
		_, err2 := tx.CreateBucketIfNotExists(bucketStable)
		return errors.Join(err1, err2)
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open raft log %s: %w", path, err), db.Close())
	}
	return &boltLog{db}, nil
}

func (l *boltLog) Close() error { return l.db.Close() }

// IsMonotonic reports to Raft that StoreLogs rejects gaps.
func (l *boltLog) IsMonotonic() bool { return true }

// FirstIndex returns the index of the first entry, 0 if there is none.
func (l *boltLog) FirstIndex() (uint64, error) { return l.readBoundaryIndex((*bolt.Cursor).First) }

// LastIndex returns the index of the last entry, 0 if there is none.
func (l *boltLog) LastIndex() (uint64, error) { return l.readBoundaryIndex((*bolt.Cursor).Last) }

func (l *boltLog) readBoundaryIndex(seek func(*bolt.Cursor) ([]byte, []byte)) (index uint64, err error) {
	err = l.db.View(func(tx *bolt.Tx) error {
		index = boundaryIndex(tx.Bucket(bucketLogs), seek)
		return nil
	})
	return index, err
}

func boundaryIndex(b *bolt.Bucket, seek func(*bolt.Cursor) ([]byte, []byte)) uint64 {
	k, _ := seek(b.Cursor())
	if k == nil {
		return 0
	}
	return binary.BigEndian.Uint64(k)
}

// GetLog reads one entry; the error is raft.ErrLogNotFound if there is none.
func (l *boltLog) GetLog(index uint64, log *raft.Log) error {
	return l.db.View(func(tx *bolt.Tx) error {
		v := tx.Bucket(bucketLogs).Get(encodeUint64(index))
		if v == nil {
			return raft.ErrLogNotFound
		}
		return decodeLog(index, v, log)
	})
}

// StoreLog appends an entry.
func (l *boltLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries. Their indexes must be consecutive and follow the last stored entry.
func (l *boltLog) StoreLogs(logs []*raft.Log) error {
	return l.db.Update(func(tx *bolt.Tx) error {
		b := tx.Bucket(bucketLogs)
		b.FillPercent = 1 // entries are only appended
		last := boundaryIndex(b, (*bolt.Cursor).Last)
		for _, log := range logs {
			if last != 0 && log.Index != last+1 {
				return fmt.Errorf("append entry %d after %d: indexes must be consecutive", log.Index, last)
			}
			if err := b.Put(encodeUint64(log.Index), encodeLog(log)); err != nil {
				return err
			}
			last = log.Index
		}
		return nil
	})
}

// DeleteRange removes the entries from low to high, inclusive.
func (l *boltLog) DeleteRange(low, high uint64) error {
	return l.db.Update(func(tx *bolt.Tx) error {
		b := tx.Bucket(bucketLogs)
		if low <= boundaryIndex(b, (*bolt.Cursor).First) && boundaryIndex(b, (*bolt.Cursor).Last) <= high {
			if err := tx.DeleteBucket(bucketLogs); err != nil {
				return err
			}
			_, err := tx.CreateBucket(bucketLogs)
			return err
		}
		return deleteRange(b, low, high)
	})
}

// deleteRange seeks again for every entry, because a bbolt cursor is unreliable after a delete.
func deleteRange(b *bolt.Bucket, low, high uint64) error {
	c := b.Cursor()
	for {
		k, _ := c.Seek(encodeUint64(low))
		if k == nil || binary.BigEndian.Uint64(k) > high {
			return nil
		}
		if err := b.Delete(k); err != nil {
			return err
		}
	}
}

// Set stores a variable durably.
func (l *boltLog) Set(key, val []byte) error {
	return l.db.Update(func(tx *bolt.Tx) error { return tx.Bucket(bucketStable).Put(key, val) })
}

// Get returns a variable, nil if it was never set.
func (l *boltLog) Get(key []byte) (val []byte, err error) {
	err = l.db.View(func(tx *bolt.Tx) error {
		val = append(val, tx.Bucket(bucketStable).Get(key)...)
		return nil
	})
	return val, err
}

// SetUint64 stores a number durably.
func (l *boltLog) SetUint64(key []byte, val uint64) error { return l.Set(key, encodeUint64(val)) }

// GetUint64 returns a number, 0 if it was never set.
func (l *boltLog) GetUint64(key []byte) (uint64, error) {
	v, err := l.Get(key)
	if err != nil || v == nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("raft variable %s: got %d bytes, want 8", key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}

func encodeUint64(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

var errTruncatedEntry = errors.New("corrupt entry")

const logHeaderSize = 8 + 1 + 8 + 4

func encodeLog(log *raft.Log) []byte {
	b := make([]byte, 0, logHeaderSize+len(log.Extensions)+len(log.Data))
	b = append(binary.BigEndian.AppendUint64(b, log.Term), byte(log.Type))
	appended := int64(0)
	if !log.AppendedAt.IsZero() {
		appended = log.AppendedAt.UnixNano()
	}
	b = binary.BigEndian.AppendUint64(b, uint64(appended))
	b = binary.BigEndian.AppendUint32(b, uint32(len(log.Extensions)))
	return append(append(b, log.Extensions...), log.Data...)
}

// decodeLog copies the data, because v is valid only inside its transaction.
func decodeLog(index uint64, v []byte, log *raft.Log) error {
	if len(v) < logHeaderSize || uint64(len(v)-logHeaderSize) < uint64(binary.BigEndian.Uint32(v[17:])) {
		return fmt.Errorf("raft log entry %d: %w", index, errTruncatedEntry)
	}
	ext, rest := int(binary.BigEndian.Uint32(v[17:])), append([]byte(nil), v[logHeaderSize:]...)
	*log = raft.Log{Index: index, Term: binary.BigEndian.Uint64(v), Type: raft.LogType(v[8]), Data: rest[ext:]}
	if ext > 0 {
		log.Extensions = rest[:ext:ext]
	}
	if ns := int64(binary.BigEndian.Uint64(v[9:])); ns != 0 {
		log.AppendedAt = time.Unix(0, ns)
	}
	return nil
}

// Keys that hashicorp/raft uses in its stable store.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// A VoteStore writes a vote atomically. Raft writes the term and the candidate separately, so a crash in
// between would pair the new term with the old candidate (hashicorp/raft issue 661).
type VoteStore struct {
	raft.StableStore
	// Watch is called before a write of Raft's term or vote, so that a stalled disk can be detected. The
	// function that it returns is called after the write.
	Watch func(op string) (done func())

	mu              sync.Mutex // protects pendingVoteTerm
	pendingVoteTerm uint64     // term of the vote whose candidate Raft is about to set
}

// SetUint64 stores a number. A vote's term is only kept in memory, until Set stores it together with the
// candidate.
func (s *VoteStore) SetUint64(key []byte, val uint64) error {
	if string(key) != keyVoteTerm {
		defer s.Watch("a write of Raft's term")()
		return s.StableStore.SetUint64(key, val)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pendingVoteTerm = val
	return nil
}

// Set stores a value. A vote's candidate is prefixed with the vote's term, as 8 big-endian bytes.
func (s *VoteStore) Set(key, val []byte) error {
	if string(key) != keyVoteCandidate {
		return s.StableStore.Set(key, val)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.Watch("a write of Raft's vote")()
	return s.StableStore.Set(key, append(encodeUint64(s.pendingVoteTerm), val...))
}

// GetUint64 returns a stored number. The vote's term is read from the prefix of the stored candidate.
func (s *VoteStore) GetUint64(key []byte) (uint64, error) {
	if string(key) != keyVoteTerm {
		return s.StableStore.GetUint64(key)
	}
	v, err := s.StableStore.Get([]byte(keyVoteCandidate))
	if err != nil || len(v) < 8 {
		return 0, err
	}
	return binary.BigEndian.Uint64(v), nil
}

// Get returns a stored value. The vote's candidate is returned without its term prefix.
func (s *VoteStore) Get(key []byte) ([]byte, error) {
	v, err := s.StableStore.Get(key)
	if string(key) != keyVoteCandidate || err != nil || len(v) < 8 {
		return v, err
	}
	return v[8:], nil
}

// Kind names an implementation of the Raft log.
type Kind string

// The kinds of log.
const (
	WAL    Kind = "wal"    // raft-wal; the default
	Bolt   Kind = "bbolt"  // this package's bbolt implementation
	Memory Kind = "memory" // not persistent; for simulations, which also skip fsync on the database
)
