package raftlog

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
)

// A crashingMetaStore is a raft-wal metadata store that simulates a power failure before the second
// segment is registered.
type crashingMetaStore struct{ metadb.BoltMetaDB }

func (m *crashingMetaStore) CommitState(s types.PersistentState) error {
	if len(s.Segments) < 2 {
		return m.BoltMetaDB.CommitState(s)
	}
	return errors.New("the power has failed")
}

// A log accepts entries again after a crash between sealing a segment and registering its successor.
func TestLogStore_CrashBetweenSegments(t *testing.T) {
	dir := t.TempDir()
	before, err := wal.Open(dir, wal.WithSegmentSize(4<<10), wal.WithMetaStore(new(crashingMetaStore)))
	if err != nil {
		t.Fatal(err)
	}
	last := uint64(0)
	for err == nil {
		if err = before.StoreLogs(makeLogs(last+1, last+1)); err == nil {
			last++
		}
	}
	if !errors.Is(err, wal.ErrSealed) {
		t.Fatalf("append %d: %v, want a full segment", last+1, err)
	}
	if err := before.Close(); err != nil {
		t.Fatal(err)
	}

	for range 2 { // the second time there is nothing left to do
		log, err := Open(dir, 0, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		wantEntries(t, log, 1, last)
		last++
		if err := log.StoreLogs(makeLogs(last, last)); err != nil {
			t.Fatalf("append %d after the crash: %v", last, err)
		}
		wantEntries(t, log, 1, last)
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
