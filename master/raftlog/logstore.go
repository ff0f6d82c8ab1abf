package raftlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/store/boltfile"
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

// Open opens or creates the log in dir. The error wraps [ErrCorrupt] if the files are corrupt. segmentBytes is the
// preallocated size of new files; 0 means 64 MiB.
func Open(dir string, segmentBytes int, logger hclog.Logger) (Store, error) {
	open := func() (Store, error) { return openWAL(dir, segmentBytes, logger) }
	log, err := open()
	if err != nil {
		return nil, err
	}
	return &compactableLog{dir: dir, open: open, log: log}, nil
}

func openWAL(dir string, segmentBytes int, logger hclog.Logger) (Store, error) {
	if err := checkMetaFile(filepath.Join(dir, metadb.FileName)); err != nil {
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

// checkMetaFile refuses a corrupt metadata file, on which bbolt would crash the process. A missing file passes.
func checkMetaFile(path string) error {
	if _, err := os.Stat(path); err != nil {
		return nil
	}
	corrupt := func(err error) error { return fmt.Errorf("open raft log %s: %w: %w", path, ErrCorrupt, err) }
	if err := boltfile.Check(path); errors.As(err, new(*fs.PathError)) {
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
		for _, name := range []string{metadb.MetaBucket, metadb.StableBucket} {
			if tx.Bucket([]byte(name)) == nil {
				return corrupt(fmt.Errorf("bucket %s is missing", name))
			}
		}
		return nil
	})
}

// A MemoryStore is an in-memory log for tests. To simulate a restart, reuse the same InmemStore.
type MemoryStore struct{ *raft.InmemStore }

func (MemoryStore) Close() error { return nil }

func (MemoryStore) IsMonotonic() bool { return true }
