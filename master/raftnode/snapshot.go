package raftnode

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// localSnapshotID is the ID of the only local snapshot, which is the FSM's database.
	localSnapshotID = "state"
	// incomingSnapshotID is the ID of a snapshot that was received from the leader and is not yet installed.
	incomingSnapshotID = "incoming"
)

// snapshots is a raft.SnapshotStore that makes no copies, because the FSM's database always holds the
// state. Taking a snapshot commits the database. Sending one streams the file from a read transaction. A
// received snapshot is written next to the database and swapped in atomically, so a crash leaves either
// the old file or the new one.
type snapshots struct {
	fsm     *raftFSM
	dir     string
	observe Observer

	mu       sync.Mutex        // protects incoming
	incoming raft.SnapshotMeta // describes the file at incomingPath
}

func (s *snapshots) incomingPath() string { return filepath.Join(s.dir, "incoming.db") }

// List returns the committed database as the only snapshot, or nothing if no entry has been applied yet.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	p := s.fsm.Committed()
	if p.Applied.Index == 0 {
		return nil, nil
	}
	return []*raft.SnapshotMeta{localSnapshotMeta(p.Applied, p.RaftConfig, 0)}, nil
}

func localSnapshotMeta(at fsm.Position, s fsm.RaftConfig, size int64) *raft.SnapshotMeta {
	return &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, ID: localSnapshotID, Index: at.Index, Term: at.Term,
		Configuration: s.Configuration, ConfigurationIndex: s.Index, Size: size}
}

// Open returns the current committed state or the received snapshot, depending on id.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if id == localSnapshotID {
		return s.openLocalSnapshot()
	}
	s.mu.Lock()
	meta := s.incoming
	s.mu.Unlock()
	file, err := os.Open(s.incomingPath())
	if err != nil {
		return nil, nil, fmt.Errorf("open snapshot %s: %w", id, err)
	}
	return &meta, &incoming{file}, nil
}

func (s *snapshots) openLocalSnapshot() (*raft.SnapshotMeta, io.ReadCloser, error) {
	tx, err := s.fsm.BeginCopy()
	if err != nil {
		return nil, nil, fmt.Errorf("open snapshot: %w", err)
	}
	at, err1 := fsm.ReadApplied(tx)
	conf, err2 := fsm.ReadRaftConfig(tx)
	if err := errors.Join(err1, err2); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open snapshot: %w", err), tx.Rollback())
	}
	return localSnapshotMeta(at, conf, tx.Size()), s.stream(tx), nil
}

// A snapshotReader streams the database file from one read transaction.
type snapshotReader struct {
	*io.PipeReader
	done chan struct{} // closed when the transaction has ended
}

func (s *snapshots) stream(tx *store.Tx) *snapshotReader {
	r, w := io.Pipe()
	out := &snapshotReader{r, make(chan struct{})}
	start := time.Now()
	go func() {
		defer close(out.done)
		_, err := tx.WriteTo(w)
		w.CloseWithError(errors.Join(err, tx.Rollback()))
		s.observeDuration("send", start)
	}()
	return out
}

// Close stops streaming and waits for the read transaction to end.
func (s *snapshotReader) Close() error {
	err := s.PipeReader.Close()
	<-s.done
	return err
}

func (s *snapshots) observeDuration(op string, start time.Time) {
	if s.observe.Snapshot != nil {
		s.observe.Snapshot(op, time.Since(start))
	}
}

// Create starts a snapshot. If the sink is written to, it is an incoming snapshot. Otherwise it is a
// snapshot of the local state.
func (s *snapshots) Create(
	version raft.SnapshotVersion, index, term uint64, conf raft.Configuration, confIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	meta := localSnapshotMeta(fsm.Position{Index: index, Term: term}, fsm.RaftConfig{Index: confIndex, Configuration: conf}, 0)
	meta.Version = version
	return &snapshotSink{store: s, meta: *meta, start: time.Now()}, nil
}

// A snapshotSink implements raft.SnapshotSink.
type snapshotSink struct {
	store *snapshots
	meta  raft.SnapshotMeta
	start time.Time
	file  *os.File // nil for a snapshot of the local state
}

// ID returns the ID to pass to Open.
func (s *snapshotSink) ID() string { return s.meta.ID }

// Write appends a chunk of the snapshot that the leader sends.
func (s *snapshotSink) Write(b []byte) (n int, err error) {
	if s.file == nil {
		s.meta.ID = incomingSnapshotID
		if s.file, err = os.Create(s.store.incomingPath()); err != nil {
			return 0, err
		}
	}
	n, err = s.file.Write(b)
	s.meta.Size += int64(n)
	return n, err
}

// Close completes the snapshot.
func (s *snapshotSink) Close() error {
	if s.file == nil {
		defer s.store.observeDuration("take", s.start)
		return s.store.fsm.RecordSnapshot(s.meta)
	}
	defer s.store.observeDuration("receive", s.start)
	if err := errors.Join(s.file.Sync(), s.file.Close()); err != nil {
		return errors.Join(err, os.Remove(s.store.incomingPath()))
	}
	if err := s.check(); err != nil {
		return errors.Join(err, os.Remove(s.store.incomingPath()))
	}
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	s.store.incoming = s.meta
	return nil
}

// check opens the received file, which validates its structure, and verifies its Raft index.
func (s *snapshotSink) check() error {
	db, err := store.Open(s.store.incomingPath(), store.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	err = db.View(func(tx *store.Tx) error {
		at, err := fsm.ReadApplied(tx)
		switch {
		case err != nil:
			return err
		case at.Index != s.meta.Index:
			return fmt.Errorf("the snapshot is at raft index %d, expected %d", at.Index, s.meta.Index)
		case at.Index < s.store.fsm.Applied():
			return fmt.Errorf("the snapshot at raft index %d is older than this master's state; the leader will send a newer one", at.Index)
		}
		return nil
	})
	return errors.Join(err, db.Close())
}

// Cancel deletes the partly received snapshot.
func (s *snapshotSink) Cancel() error {
	if s.file == nil {
		return nil
	}
	return errors.Join(s.file.Close(), os.Remove(s.store.incomingPath()))
}

// incoming is the reader of a received snapshot. Restore moves the file into place instead of reading it.
type incoming struct{ *os.File }

// Snapshot commits all evaluated entries to the database.
func (f *raftFSM) Snapshot() (raft.FSMSnapshot, error) { return localSnapshot{}, f.Flush() }

// localSnapshot is the FSM's database as a raft.FSMSnapshot. There is nothing to copy.
type localSnapshot struct{}

func (localSnapshot) Persist(raft.SnapshotSink) error { return nil }
func (localSnapshot) Release()                        {}

// Restore replaces the database with the snapshot that the leader sent.
func (f *raftFSM) Restore(r io.ReadCloser) error {
	for {
		w, ok := r.(raft.ReadCloserWrapper)
		if !ok {
			break
		}
		r = w.WrappedReadCloser()
	}
	in, ok := r.(*incoming)
	if !ok {
		return errors.New("restore: only a snapshot from the leader can be installed")
	}
	return f.Replace(in.Name())
}
