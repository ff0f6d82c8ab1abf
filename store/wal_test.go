package store

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

// crashCopy copies the files of an open file, as a kill would leave them, and returns the copy's path.
func crashCopy(t *testing.T, j *file) string {
	t.Helper()
	j.writerMu.Lock()
	defer j.writerMu.Unlock()
	dir := t.TempDir()
	if err := errors.Join(j.wal.collect(), os.CopyFS(dir, os.DirFS(filepath.Dir(j.path)))); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, filepath.Base(j.path))
}

func openJournalAt(t *testing.T, path string, o Options) *Journal {
	t.Helper()
	o.InitialMmap = 1 << 16
	j, err := OpenJournal(path, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	return j
}

func appendEntry(j *Journal, seq crm.Seq) error {
	return j.Update(func(tx *JournalTx) error {
		return tx.Append(Entry{Seq: seq, Bytes: fmt.Appendf(nil, "mutation %04d", seq)})
	})
}

func appendEntries(t *testing.T, j *Journal, first, last crm.Seq) {
	t.Helper()
	for seq := first; seq <= last; seq++ {
		if err := appendEntry(j, seq); err != nil {
			t.Fatal(err)
		}
	}
}

// countOutbox returns the number of entries, and an error unless the counters agree with them.
func countOutbox(j *Journal) (n int, err error) {
	err = j.View(func(tx *JournalTx) error {
		for _, err := range tx.Outbox(0) {
			if n++; err != nil {
				return err
			}
		}
		if pending, err := tx.Pending(); pending != n || err != nil {
			return errors.Join(err, fmt.Errorf("the outbox has %d entries, but its counter says %d", n, pending))
		}
		return nil
	})
	return n, err
}

func wantOutbox(t *testing.T, j *Journal, want int) {
	t.Helper()
	if n, err := countOutbox(j); n != want || err != nil {
		t.Errorf("the outbox has %d entries, want %d; error: %v", n, want, err)
	}
}

// TestWAL_MatchesAMap compares a bucket with a map through commits, rollbacks, checkpoints and crashes.
func TestWAL_MatchesAMap(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testMatchesAMap(t, bucketExpiry) })
	t.Run("packed", func(t *testing.T) { testMatchesAMap(t, bucketWords) })
}

func testMatchesAMap(t *testing.T, tested bucket) {
	keys := rapid.StringMatching(`[a-e][a-f]?`)
	rapid.Check(t, func(rt *rapid.T) {
		o := Options{NoSync: true, CheckpointBytes: 2000}
		j := openJournalAt(t, filepath.Join(t.TempDir(), "journal.db"), o)
		defer func() { j.Close() }()
		committed := map[string]string{}
		check := func(tx *JournalTx, want map[string]string) {
			from, b := keys.Draw(rt, "from"), tx.topBucket(tested)
			var up, down []string
			for c := newRowCursor(rowSource{bucket: b}, keyRange{lo: []byte(from)}, false); c.key != nil; c.next() {
				up = append(up, string(c.key)+"="+string(c.value))
			}
			for c := newRowCursor(rowSource{bucket: b}, keyRange{hi: []byte(from)}, true); c.key != nil; c.next() {
				down = append(down, string(c.key)+"="+string(c.value))
			}
			slices.Reverse(down)
			var all []string
			for _, k := range slices.Sorted(maps.Keys(want)) {
				all = append(all, k+"="+want[k])
			}
			if diff := cmp.Diff(all, append(down, up...), cmpopts.EquateEmpty()); diff != "" {
				rt.Fatalf("split at %q (-want +got):\n%s", from, diff)
			}
			if v, ok := want[from]; b.has([]byte(from)) != ok || string(b.Get([]byte(from))) != v {
				rt.Fatalf("Get(%q) = %q, want %q, %v", from, b.Get([]byte(from)), v, ok)
			}
		}
		must := func(err error) {
			if err != nil {
				rt.Fatal(err)
			}
		}
		for range 30 {
			tx, err := j.Begin(true)
			must(err)
			next := maps.Clone(committed)
			func() {
				defer tx.Rollback()
				for range rapid.IntRange(0, 8).Draw(rt, "writes") {
					switch k, n := keys.Draw(rt, "key"), rapid.IntRange(0, 20).Draw(rt, "write"); {
					case n < 12:
						next[k] = strings.Repeat("v", n*n*maxBlockBytes/200)
						must(tx.put(tested, []byte(k), []byte(next[k])))
					case n < 18:
						delete(next, k)
						must(tx.delete(tested, []byte(k)))
					case n < 20:
						check(tx, next)
					default:
						clear(next)
						must(tx.clearBucket(tested))
					}
				}
				if rapid.IntRange(0, 4).Draw(rt, "end") < 4 {
					must(tx.Commit())
					committed = next
				}
			}()
			switch rapid.IntRange(0, 20).Draw(rt, "then") {
			case 18:
				must(j.Checkpoint())
			case 20:
				path := crashCopy(t, j.file)
				must(j.Close())
				j = openJournalAt(t, path, o)
			}
			if rapid.Bool().Draw(rt, "read") {
				must(j.View(func(tx *JournalTx) error { check(tx, committed); return nil }))
			}
		}
	})
}

func TestWAL_ReadersSeeWholeCommitsDuringCheckpoints(t *testing.T) {
	j := openJournalAt(t, filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true, CheckpointBytes: 300})
	const commits = 1000
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for seen := 0; seen < commits && !t.Failed(); {
				n, err := countOutbox(j)
				if err != nil || n < seen {
					t.Errorf("%d entries after %d; error: %v", n, seen, err)
				}
				seen = n
			}
		})
	}
	defer readers.Wait()
	appendEntries(t, j, 1, commits)
}

func TestWAL_ACommitSyncsOnceAndWritesNoPage(t *testing.T) {
	var synced []string
	var last CommitStats
	path := filepath.Join(t.TempDir(), "journal.db")
	disk := &Disk{Sync: func(path string) error {
		synced = append(synced, path)
		return nil
	}}
	j := openJournalAt(t, path, Options{OnCommit: func(s CommitStats) { last = s }, Disk: disk})
	appendEntries(t, j, 1, 1)
	synced = nil
	appendEntries(t, j, 2, 2)
	if !slices.Equal(synced, []string{LogPaths(path)[0]}) || last.Pages != 0 || last.LogBytes == 0 {
		t.Errorf("synced %q and wrote %+v", synced, last)
	}
}

func TestWAL_ACrashInsideACheckpointLosesNothing(t *testing.T) {
	var copies []string
	path, checkpointing := filepath.Join(t.TempDir(), "journal.db"), false
	copyAtSync := func(synced string) error {
		if !checkpointing || synced != path {
			return nil
		}
		copies = append(copies, t.TempDir())
		return os.CopyFS(copies[len(copies)-1], os.DirFS(filepath.Dir(path)))
	}
	j := openJournalAt(t, path, Options{CheckpointBytes: 1 << 20, Disk: &Disk{Sync: copyAtSync}})
	const entries, confirmed = 2000, 900
	appendAll := func(first, last crm.Seq) {
		updateJournal(t, j, func(tx *JournalTx) (err error) {
			for seq := first; seq <= last && err == nil; seq++ {
				err = tx.Append(Entry{Seq: seq, Bytes: fmt.Appendf(nil, "%0200d", seq)})
			}
			return err
		})
	}
	appendAll(1, entries/2)
	checkpoint(t, j.file)
	appendAll(entries/2+1, entries)
	updateJournal(t, j, func(tx *JournalTx) error { _, err := tx.Confirm(confirmed, 1); return err })
	checkpointing = true
	checkpoint(t, j.file)
	checkpointing = false
	if len(copies) < 3 {
		t.Errorf("the checkpoint took %d transactions, so edits would wait for the disk to sync a large one", len(copies))
	}
	for _, dir := range copies {
		wantOutbox(t, openJournalAt(t, filepath.Join(dir, "journal.db"), Options{NoSync: true}), entries-confirmed)
	}
}

func TestWAL_DamagedLog(t *testing.T) {
	flip := func(text string) func(string) error {
		return func(path string) error {
			data, err := os.ReadFile(path)
			data[bytes.Index(data, []byte(text))] ^= 1
			return errors.Join(err, os.WriteFile(path, data, 0o600))
		}
	}
	for name, c := range map[string]struct {
		damage func(path string) error
		want   string // part of the error; empty if the journal opens without its last entry
	}{
		"last record":    {flip("mutation 0003"), ""},
		"earlier record": {flip("mutation 0002"), "commit 2 is damaged"},
		"missing":        {os.Remove, "journal.db.wal0 is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			j := openJournal(t)
			appendEntries(t, j, 1, 3)
			path := crashCopy(t, j.file)
			if err := c.damage(LogPaths(path)[0]); err != nil {
				t.Fatal(err)
			}
			if c.want == "" {
				wantOutbox(t, openJournalAt(t, path, Options{NoSync: true}), 2)
				return
			}
			if _, err := OpenJournal(path, Options{NoSync: true}); crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), c.want) {
				t.Errorf("OpenJournal: %v", err)
			}
		})
	}
}

func TestWAL_CloseAndCompactLeaveOnlyTheFile(t *testing.T) {
	j := openJournal(t)
	for i, finish := range []func() error{j.Compact, j.Close} {
		appendEntries(t, j, crm.Seq(i+1), crm.Seq(i+1))
		err := finish()
		if files, _ := os.ReadDir(filepath.Dir(j.path)); err != nil || len(files) != 1 {
			t.Errorf("files: %v; error: %v", files, err)
		}
	}
	wantOutbox(t, openJournalAt(t, j.path, Options{ReadOnly: true}), 2)
}

func TestWAL_FailingCheckpointsBoundTheLogAndLoseNothing(t *testing.T) {
	full := false
	disk := &Disk{Before: func(op DiskOp, _ string) error {
		if full && op == DiskCheckpoint {
			return syscall.ENOSPC
		}
		return nil
	}}
	j := openJournalAt(t, filepath.Join(t.TempDir(), "journal.db"), Options{NoSync: true, CheckpointBytes: 500, Disk: disk})
	appendEntries(t, j, 1, 1)
	full = true
	next := crm.Seq(2)
	for ; appendEntry(j, next) == nil; next++ {
		if next > 100 {
			t.Fatal("the log grows without bound")
		}
	}
	if err := appendEntry(j, next); crm.CodeOf(err) != crm.CodeDiskFull {
		t.Errorf("Update: %v", err)
	}
	wantOutbox(t, openJournalAt(t, crashCopy(t, j.file), Options{ReadOnly: true}), int(next)-1)
	full = false
	appendEntries(t, j, next, next+20)
	wantOutbox(t, openJournalAt(t, crashCopy(t, j.file), Options{NoSync: true}), int(next)+20)
}

// openLoggedBase opens a base file with a write-ahead log that holds its schema and the account Acme.
func openLoggedBase(t *testing.T) *DB {
	t.Helper()
	db, err := Open(filepath.Join(t.TempDir(), "master.db"), Options{WriteAheadLog: true, NoSync: true, InitialMmap: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	put(t, db, metadataRecords(1, accountEntity())...)
	put(t, db, account(1, crm.FirstTerritory, 2, "Acme"))
	return db
}

func TestLog_OfABaseIsReadByEveryOpener(t *testing.T) {
	db := openLoggedBase(t)
	for name, o := range map[string]Options{"read-only": {ReadOnly: true}, "with a log": {WriteAheadLog: true}, "without a log": {}} {
		path := crashCopy(t, db.file)
		reopened, err := Open(path, o)
		if err != nil {
			t.Fatal(err)
		}
		checkBase(t, reopened)
		if got := accountNames(t, reopened); got != "Acme" {
			t.Errorf("%s: the accounts are %q", name, got)
		}
		err = reopened.Close()
		if _, statErr := os.Stat(LogPaths(path)[0]); err != nil || o.ReadOnly != (statErr == nil) {
			t.Errorf("%s: close: %v; the log afterward: %v", name, err, statErr)
		}
	}
}

func TestLog_ACopyIsCompleteOrRefused(t *testing.T) {
	db := openLoggedBase(t)
	var image bytes.Buffer
	copyImage := func(tx *Tx) error { _, err := tx.WriteTo(&image); return err }
	if err := db.View(copyImage); err == nil {
		t.Fatal("a plain read transaction copied the file without its log")
	}
	tx, err := db.BeginCopy()
	if err != nil {
		t.Fatal(err)
	}
	put(t, db, account(2, crm.FirstTerritory, 3, "Later"))
	path := filepath.Join(t.TempDir(), "copy.db")
	if err := errors.Join(tx.Finish(copyImage), os.WriteFile(path, image.Bytes(), 0o600), db.Replace(path)); err != nil {
		t.Fatal(err)
	}
	put(t, db, account(3, crm.FirstTerritory, 3, "Newer"))
	if got := accountNames(t, openBaseAt(t, crashCopy(t, db.file))); got != "Acme Newer" {
		t.Errorf("after the file was replaced by its copy, the accounts are %q", got)
	}
}

func TestLog_WipeRemovesDeletedBytes(t *testing.T) {
	db := openLoggedBase(t)
	for _, v := range [][]byte{[]byte("a secret"), nil} {
		update(t, db, func(tx *Tx) error { return tx.SetMeta("note", v) })
	}
	holdsSecret := func() bool {
		segments := LogPaths(db.path)
		return slices.ContainsFunc(append(segments[:], db.path), func(path string) bool {
			data, _ := os.ReadFile(path) // a segment may be missing
			return bytes.Contains(data, []byte("a secret"))
		})
	}
	before := holdsSecret()
	if err := db.Wipe(t.Context()); err != nil || !before || holdsSecret() {
		t.Errorf("wipe: %v; the files hold the secret before: %v, after: %v", err, before, holdsSecret())
	}
}
