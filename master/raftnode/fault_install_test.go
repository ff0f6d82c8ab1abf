package raftnode

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
)

// logWithEntries returns a log with valid entries from first to last, or an empty log if first is 0. The
// entries and the stored current term all use term.
func logWithEntries(t *testing.T, first, last, term uint64) *raftlog.Checksummed {
	t.Helper()
	log := &raftlog.Checksummed{Store: raftlog.MemoryStore{InmemStore: raft.NewInmemStore()}}
	for i := first; first > 0 && i <= last; i++ {
		if err := log.StoreLog(&raft.Log{Index: i, Term: term, Data: fsmtest.Encode(t, fsm.TrimEntry{Rev: 1})}); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.SetUint64([]byte(keyCurrentTerm), term); err != nil {
		t.Fatal(err)
	}
	return log
}

// Replacing the database and dropping the old log are separate steps, and a crash can happen between them.
func TestInstall_ACrashBeforeTheLogIsDropped(t *testing.T) {
	for name, x := range map[string]struct {
		marker, at fsm.Position
		last       uint64 // expected last index
		term       uint64 // expected Raft term
	}{
		"no install in progress":    {at: fsm.Position{Index: 12, Term: 2}, last: 15, term: 2},
		"database replaced":         {marker: fsm.Position{Index: 12, Term: 3}, at: fsm.Position{Index: 12, Term: 3}, last: 0, term: 3},
		"database not replaced yet": {marker: fsm.Position{Index: 40, Term: 3}, at: fsm.Position{Index: 12, Term: 2}, last: 15, term: 2},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.Mkdir(filepath.Join(dir, "raft"), 0o700); err != nil {
				t.Fatal(err)
			}
			if x.marker.Index > 0 {
				if err := writeInstallMarker(dir, x.marker); err != nil {
					t.Fatal(err)
				}
			}
			log := logWithEntries(t, 5, 15, 2)
			if err := finishInstall(dir, log, x.at); err != nil {
				t.Fatal(err)
			}
			last, err1 := log.LastIndex()
			term, err2 := stableUint64(log, keyCurrentTerm)
			if err := errors.Join(err1, err2); err != nil || last != x.last || term != x.term {
				t.Errorf("the log ends at %d in term %d, want %d in %d, %v", last, term, x.last, x.term, err)
			}
			if marker, err := readInstallMarker(dir); err != nil || marker.Index != 0 {
				t.Errorf("the install marker still exists: %v, %v", marker, err)
			}
			if err := checkLog(log, x.at); err != nil {
				t.Error(err)
			}
		})
	}
}

// A torn install marker was being written during the crash, so the database had not been replaced yet.
func TestInstall_IgnoresTornMarker(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "raft"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(installMarkerPath(dir), []byte{0, 0, 0}, 0o600); err != nil {
		t.Fatal(err)
	}
	log := logWithEntries(t, 1, 3, 1)
	if err := finishInstall(dir, log, fsm.Position{Index: 2, Term: 1}); err != nil {
		t.Fatal(err)
	}
	if last, err := log.LastIndex(); last != 3 || err != nil {
		t.Errorf("the log ends at %d, %v", last, err)
	}
}

func TestCheckLog_RejectsLogThatDoesNotMatchDatabase(t *testing.T) {
	corrupt := logWithEntries(t, 1, 9, 2)
	if err := corrupt.Store.StoreLog(&raft.Log{Index: 8, Term: 2, Data: []byte("entry 8, but")}); err != nil {
		t.Fatal(err)
	}
	for name, x := range map[string]struct {
		log  raftlog.Store
		at   fsm.Position
		want error
	}{
		"a new directory":                        {logWithEntries(t, 0, 0, 0), fsm.Position{}, nil},
		"log extends past the database":          {logWithEntries(t, 1, 9, 2), fsm.Position{Index: 7, Term: 2}, nil},
		"log ends at the applied index":          {logWithEntries(t, 1, 9, 2), fsm.Position{Index: 9, Term: 2}, nil},
		"log starts after the applied index":     {logWithEntries(t, 5, 9, 2), fsm.Position{Index: 4, Term: 2}, nil},
		"no log, in a known term":                {logWithEntries(t, 0, 0, 2), fsm.Position{Index: 4, Term: 2}, nil},
		"no log and no term":                     {logWithEntries(t, 0, 0, 0), fsm.Position{Index: 4, Term: 2}, raftlog.ErrCorrupt},
		"a gap":                                  {logWithEntries(t, 6, 9, 2), fsm.Position{Index: 4, Term: 2}, raftlog.ErrCorrupt},
		"a log that lost applied entries":        {logWithEntries(t, 1, 6, 2), fsm.Position{Index: 7, Term: 2}, raftlog.ErrCorrupt},
		"different term at the applied index":    {logWithEntries(t, 1, 9, 3), fsm.Position{Index: 7, Term: 2}, fsm.ErrDiverged},
		"corrupt unapplied entry":                {corrupt, fsm.Position{Index: 7, Term: 2}, raftlog.ErrCorrupt},
		"corrupt entry at the applied index":     {corrupt, fsm.Position{Index: 8, Term: 2}, raftlog.ErrCorrupt},
		"corrupt entry before the applied index": {corrupt, fsm.Position{Index: 9, Term: 2}, nil},
	} {
		if err := checkLog(x.log, x.at); !errors.Is(err, x.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
