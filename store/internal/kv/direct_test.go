package kv

import (
	"bytes"
	"errors"
	"os"
	"sync"
	"syscall"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func appendDirectly(f *File, seq int) error {
	tx, err := f.BeginDirect()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := putEntry(tx, seq, nil); err != nil {
		return err
	}
	stats, err := tx.Commit()
	if stats.LogBytes > 0 {
		return errors.New("the commit was logged")
	}
	return err
}

// lastCommit returns the ID of a read transaction, which must equal the number of entries that it sees.
func lastCommit(t *testing.T, f *File) (id int) {
	t.Helper()
	count := 0
	err := view(f, func(tx *Tx) error { id, count = tx.ID(), storedCount(tx); return nil })
	if err != nil || id != count {
		t.Errorf("commit %d has %d entries; error: %v", id, count, err)
	}
	return id
}

// Caches rely on a commit number to identify the contents of the file.
func TestDirect_ContinuesTheCommitNumbersOfTheLog(t *testing.T) {
	f := openLogged(t, tempPath(t), Options{NoSync: true, CheckpointBytes: 200})
	const commits = 500
	var reader sync.WaitGroup
	defer reader.Wait()
	reader.Go(func() {
		for id := 0; id < commits && !t.Failed(); {
			id = lastCommit(t, f)
		}
	})
	for seq := 1; seq <= commits; seq += 5 {
		appendEntries(t, f, seq, seq+2)
		tx, err := f.BeginDirect()
		must(t, err)
		must(t, errors.Join(putEntry(tx, 0, nil), tx.Rollback(), appendDirectly(f, seq+3), appendDirectly(f, seq+4)))
	}
	if id := lastCommit(t, openLogged(t, crashCopy(t, f), Options{NoSync: true})); id != commits {
		t.Errorf("the last commit after a crash is %d, want %d", id, commits)
	}
}

func TestDirect_CountsACommitWhoseSyncFails(t *testing.T) {
	var f *File
	var syncErr error
	f = openLogged(t, tempPath(t), Options{Disk: &Disk{Sync: func(string) error {
		if syncErr != nil {
			lastCommit(t, f) // the commit is visible, but has not ended
		}
		return syncErr
	}}})
	syncErr = syscall.EIO
	if err := appendDirectly(f, 1); crm.CodeOf(err) != crm.CodeUnsynced {
		t.Errorf("got %v, want code unsynced", err)
	}
	syncErr = nil
	appendEntries(t, f, 2, 2)
	if id := lastCommit(t, f); id != 2 {
		t.Errorf("the last commit is %d, want 2", id)
	}
}

func TestReplace_DropsTheLogOfACorruptFile(t *testing.T) {
	o := Options{NoSync: true}
	f, empty := openLogged(t, tempPath(t), o), openAt(t, tempPath(t), o)
	appendEntries(t, f, 1, 3)
	raw, err := os.ReadFile(f.Path())
	must(t, err)
	clear(raw[2*f.pageSize:])
	must(t, errors.Join(os.WriteFile(f.Path(), raw, 0o600), empty.Close(), f.Replace(empty.Path())))
	wantEntries(t, f, 0)
	appendEntries(t, f, 1, 1)
	wantEntries(t, openLogged(t, crashCopy(t, f), o), 1)
}

func TestLog_KeepsNothingOfADeletedFile(t *testing.T) {
	path, erased := tempPath(t), []byte("erased")
	for _, segment := range LogPaths(path) {
		must(t, os.WriteFile(segment, bytes.Repeat(erased, minSegmentGrowth), 0o600))
	}
	appendEntries(t, openLogged(t, path, Options{NoSync: true}), 1, 1)
	for _, segment := range LogPaths(path) {
		if raw, err := os.ReadFile(segment); err != nil || bytes.Contains(raw, erased) {
			t.Errorf("%s has data of the deleted file; error: %v", segment, err)
		}
	}
}
