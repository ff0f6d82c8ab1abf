package kv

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

// TestWAL_MatchesAMap compares a bucket with a map through commits, rollbacks, checkpoints and crashes.
func TestWAL_MatchesAMap(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testMatchesAMap(t, plain) })
	t.Run("packed", func(t *testing.T) { testMatchesAMap(t, packed) })
}

func testMatchesAMap(t *testing.T, tested string) {
	keys := rapid.StringMatching(`[a-e][a-f]?`)
	rapid.Check(t, func(rt *rapid.T) {
		o := Options{NoSync: true, CheckpointBytes: 2000}
		f := openLogged(t, tempPath(t), o)
		defer func() { f.Close() }()
		committed := map[string]string{}
		check := func(tx *Tx, want map[string]string) {
			from, b := keys.Draw(rt, "from"), tx.Table(tested)
			var up, down []string
			c := b.Cursor()
			for k, v := c.Seek([]byte(from)); k != nil; k, v = c.Next() {
				up = append(up, string(k)+"="+string(v))
			}
			c = b.Cursor()
			for k, v := SeekBefore(c, []byte(from)); k != nil; k, v = c.Prev() {
				down = append(down, string(k)+"="+string(v))
			}
			slices.Reverse(down)
			var all []string
			for _, k := range slices.Sorted(maps.Keys(want)) {
				all = append(all, k+"="+want[k])
			}
			if diff := cmp.Diff(all, append(down, up...), cmpopts.EquateEmpty()); diff != "" {
				rt.Fatalf("split at %q (-want +got):\n%s", from, diff)
			}
			if v, ok := want[from]; b.Has([]byte(from)) != ok || string(b.Get([]byte(from))) != v {
				rt.Fatalf("Get(%q) = %q, want %q, %v", from, b.Get([]byte(from)), v, ok)
			}
		}
		must := func(err error) {
			if err != nil {
				rt.Fatal(err)
			}
		}
		for range 30 {
			tx, err := f.begin(true, rapid.IntRange(0, 9).Draw(rt, "direct") == 9)
			must(err)
			next := maps.Clone(committed)
			func() {
				defer tx.Rollback()
				for range rapid.IntRange(0, 8).Draw(rt, "writes") {
					switch k, n := keys.Draw(rt, "key"), rapid.IntRange(0, 20).Draw(rt, "write"); {
					case n < 12:
						next[k] = strings.Repeat("v", n*n*maxBlockBytes/200)
						must(tx.Table(tested).Put([]byte(k), []byte(next[k])))
					case n < 18:
						delete(next, k)
						must(tx.Table(tested).Delete([]byte(k)))
					case n < 20:
						check(tx, next)
					default:
						clear(next)
						must(tx.Clear(tested))
					}
				}
				if rapid.IntRange(0, 4).Draw(rt, "end") < 4 {
					_, err := tx.Commit()
					must(err)
					committed = next
				}
			}()
			switch rapid.IntRange(0, 20).Draw(rt, "then") {
			case 18:
				must(f.Checkpoint())
			case 20:
				path := crashCopy(t, f)
				must(f.Close())
				f = openLogged(t, path, o)
			}
			if rapid.Bool().Draw(rt, "read") {
				must(view(f, func(tx *Tx) error { check(tx, committed); return nil }))
			}
		}
	})
}

func TestWAL_ReadersSeeWholeCommitsDuringCheckpoints(t *testing.T) {
	f := openLogged(t, tempPath(t), Options{NoSync: true, CheckpointBytes: 300})
	const commits = 1000
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for seen := 0; seen < commits && !t.Failed(); {
				n, err := countEntries(f)
				if err != nil || n < seen {
					t.Errorf("%d entries after %d; error: %v", n, seen, err)
				}
				seen = n
			}
		})
	}
	defer readers.Wait()
	appendEntries(t, f, 1, commits)
}

func TestWAL_ACommitSyncsOnceAndWritesNoPage(t *testing.T) {
	var synced []string
	path := tempPath(t)
	disk := &Disk{Sync: func(path string) error {
		synced = append(synced, path)
		return nil
	}}
	f := openLogged(t, path, Options{Disk: disk})
	appendEntries(t, f, 1, 1)
	synced = nil
	tx, err := f.Begin(true)
	must(t, err)
	defer tx.Rollback()
	must(t, putEntry(tx, 2, nil))
	last, err := tx.Commit()
	must(t, err)
	if !slices.Equal(synced, []string{LogPaths(path)[0]}) || last.Pages != 0 || last.LogBytes == 0 {
		t.Errorf("synced %q and wrote %+v", synced, last)
	}
}

func TestWAL_ACrashInsideACheckpointLosesNothing(t *testing.T) {
	var copies []string
	path, checkpointing := tempPath(t), false
	copyAtSync := func(synced string) error {
		if !checkpointing || synced != path {
			return nil
		}
		copies = append(copies, t.TempDir())
		return os.CopyFS(copies[len(copies)-1], os.DirFS(filepath.Dir(path)))
	}
	f := openLogged(t, path, Options{CheckpointBytes: 1 << 20, Disk: &Disk{Sync: copyAtSync}})
	const entries, moved = 2000, 900
	appendAll := func(first, last int) {
		must(t, update(f, func(tx *Tx) (err error) {
			for seq := first; seq <= last && err == nil; seq++ {
				err = putEntry(tx, seq, fmt.Appendf(nil, "%0250d", seq))
			}
			return err
		}))
	}
	appendAll(1, entries/2)
	must(t, f.Checkpoint())
	appendAll(entries/2+1, entries)
	must(t, update(f, func(tx *Tx) (err error) {
		for seq := 1; seq <= moved && err == nil; seq++ {
			from, key := tx.Table(queue), entryKey(seq)
			err = errors.Join(tx.Table(plain).Put(key, from.Get(key)), from.Delete(key), addToCount(tx, -1))
		}
		return err
	}))
	checkpointing = true
	must(t, f.Checkpoint())
	checkpointing = false
	if len(copies) < 3 {
		t.Errorf("the checkpoint took %d transactions, so edits would wait for the disk to sync a large one", len(copies))
	}
	for _, dir := range copies {
		wantEntries(t, openLogged(t, filepath.Join(dir, "test.db"), Options{NoSync: true}), entries-moved)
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
		want   string // part of the error; empty if the file opens without its last entry
	}{
		"last record":    {flip("entry 0003"), ""},
		"earlier record": {flip("entry 0002"), "commit 2 is damaged"},
		"missing":        {os.Remove, "test.db.wal0 is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			f := openLogged(t, tempPath(t), Options{NoSync: true})
			appendEntries(t, f, 1, 3)
			path := crashCopy(t, f)
			if err := c.damage(LogPaths(path)[0]); err != nil {
				t.Fatal(err)
			}
			if c.want == "" {
				wantEntries(t, openLogged(t, path, Options{NoSync: true}), 2)
				return
			}
			if _, err := Open(path, testFormat, Options{NoSync: true}); crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), c.want) {
				t.Errorf("Open: %v", err)
			}
		})
	}
}

func TestWAL_CloseAndCompactLeaveOnlyTheFile(t *testing.T) {
	f := openLogged(t, tempPath(t), Options{NoSync: true})
	for i, finish := range []func() error{f.Compact, f.Close} {
		appendEntries(t, f, i+1, i+1)
		err := finish()
		if files, _ := os.ReadDir(filepath.Dir(f.path)); err != nil || len(files) != 1 {
			t.Errorf("files: %v; error: %v", files, err)
		}
	}
	wantEntries(t, openLogged(t, f.path, Options{ReadOnly: true}), 2)
}

func TestWAL_FailingCheckpointsBoundTheLogAndLoseNothing(t *testing.T) {
	full := false
	disk := &Disk{Before: func(op DiskOp, _ string) error {
		if full && op == DiskCheckpoint {
			return syscall.ENOSPC
		}
		return nil
	}}
	f := openLogged(t, tempPath(t), Options{NoSync: true, CheckpointBytes: 500, Disk: disk})
	appendEntries(t, f, 1, 1)
	full = true
	next := 2
	for ; appendEntry(f, next) == nil; next++ {
		if next > 100 {
			t.Fatal("the log grows without bound")
		}
	}
	if err := appendEntry(f, next); crm.CodeOf(err) != crm.CodeDiskFull {
		t.Errorf("Update: %v", err)
	}
	wantEntries(t, openLogged(t, crashCopy(t, f), Options{ReadOnly: true}), next-1)
	full = false
	appendEntries(t, f, next, next+20)
	wantEntries(t, openLogged(t, crashCopy(t, f), Options{NoSync: true}), next+20)
}
