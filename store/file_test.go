package store

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
)

// createSmallBase creates a closed base file with a few records and returns its path.
func createSmallBase(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "base.db")
	db := openBaseAt(t, path)
	put(t, db, append(metadataRecords(1, accountEntity()), metadataRecords(1, dealEntity())...)...)
	a := account(1, 16, 2, "Häusler")
	put(t, db, a, deal(2, a, 3, "First", 100), deal(3, a, 4, "Second", 200))
	if err := errors.Join(db.Compact(), db.Close()); err != nil {
		t.Fatal(err)
	}
	return path
}

// usedBytes returns the offset of the end of the last page in use.
func usedBytes(t *testing.T, path string) (size int64) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.View(func(tx *bolt.Tx) error { size = tx.Size(); return nil }), db.Close()); err != nil {
		t.Fatal(err)
	}
	return size
}

func boltEdit(t *testing.T, path string, fn func(*bolt.Tx) error) {
	t.Helper()
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Update(fn), db.Close()); err != nil {
		t.Fatal(err)
	}
}

func setOlderFormat(tx *bolt.Tx) error {
	return tx.Bucket(bucketFormat.topLevelName()).Put([]byte("format"), binary.BigEndian.AppendUint32(nil, formatVersion-1))
}

func TestOpenJournalRefusesAnOlderFormat(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal.db")
	j, err := OpenJournal(path, Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	boltEdit(t, path, setOlderFormat)
	const want = "this binary supports only version 9"
	if _, err := OpenJournal(path, Options{NoSync: true}); crm.CodeOf(err) != crm.CodeFormat ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("OpenJournal: %v", err)
	}
}

// TestOpenRefuses checks the error for each kind of invalid file.
func TestOpenRefuses(t *testing.T) {
	truncateTo := func(n int64) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			if err := os.Truncate(path, n); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, c := range []struct {
		name        string
		corrupt     func(*testing.T, string)
		code        crm.Code
		wantMessage string
	}{
		{"empty", truncateTo(0), crm.CodeCorrupt, "rebuilt from the masters"},
		{"first page only", truncateTo(4096), crm.CodeCorrupt, "rebuilt from the masters"},
		{"last page cut", func(t *testing.T, path string) { truncateTo(usedBytes(t, path)-1)(t, path) }, crm.CodeCorrupt, "truncated"},
		{"garbage", func(t *testing.T, path string) {
			b := make([]byte, 64<<10)
			for i := range b {
				b[i] = byte(rand.Uint32())
			}
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}, crm.CodeCorrupt, "rebuilt from the masters"},
		{"foreign", func(t *testing.T, path string) {
			boltEdit(t, path, func(tx *bolt.Tx) error { return tx.DeleteBucket(bucketFormat.topLevelName()) })
		}, crm.CodeFormat, "another application"},
		{"newer", func(t *testing.T, path string) {
			boltEdit(t, path, func(tx *bolt.Tx) error {
				return tx.Bucket(bucketFormat.topLevelName()).Put([]byte("format"), binary.BigEndian.AppendUint32(nil, formatVersion+1))
			})
		}, crm.CodeFormat, "upgrade tradepost"},
		{"older", func(t *testing.T, path string) {
			boltEdit(t, path, setOlderFormat)
		}, crm.CodeFormat, "the file has format version 8 but this binary supports only version 9"},
		{"no version", func(t *testing.T, path string) {
			boltEdit(t, path, func(tx *bolt.Tx) error { return tx.Bucket(bucketFormat.topLevelName()).Delete([]byte("format")) })
		}, crm.CodeCorrupt, "no version"},
		{"a bucket missing", func(t *testing.T, path string) {
			boltEdit(t, path, func(tx *bolt.Tx) error { return tx.DeleteBucket(bucketMovedOut.topLevelName()) })
		}, crm.CodeCorrupt, "bucket moved_out is missing"},
		{"journal", func(t *testing.T, path string) {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
			j, err := OpenJournal(path, Options{NoSync: true})
			if err != nil {
				t.Fatal(err)
			}
			j.Close()
		}, crm.CodeFormat, `"journal" file`},
		{"open elsewhere", func(t *testing.T, path string) { openBaseAt(t, path) }, crm.CodeLocked, "another process"},
		{"a directory", func(t *testing.T, path string) {
			if err := errors.Join(os.Remove(path), os.Mkdir(path, 0o700)); err != nil {
				t.Fatal(err)
			}
		}, crm.CodeCorrupt, ""},
		{"no directory", func(t *testing.T, path string) {
			if err := os.RemoveAll(filepath.Dir(path)); err != nil {
				t.Fatal(err)
			}
		}, crm.CodeNotFound, "create it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := createSmallBase(t)
			c.corrupt(t, path)
			db, err := Open(path, Options{NoSync: true})
			if err == nil {
				db.Close()
			}
			if crm.CodeOf(err) != c.code || !strings.Contains(fmt.Sprint(err), c.wantMessage) || !strings.Contains(fmt.Sprint(err), path) {
				t.Fatalf("Open: code %q, %v; want code %q, %q", crm.CodeOf(err), err, c.code, c.wantMessage)
			}
		})
	}
}

func TestJournalRemedyKeepsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal.db")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := OpenJournal(path, Options{})
	if crm.CodeOf(err) != crm.CodeCorrupt || !strings.Contains(err.Error(), "do not delete it") {
		t.Errorf("OpenJournal of an empty file: %v", err)
	}
	if info, serr := os.Stat(path); serr != nil || info.Size() != 0 {
		t.Errorf("the file was changed: %v, %v", info, serr)
	}
}

// TestFlippedBytes flips random bits in a closed file. Opening, checking and reading it must never panic,
// and any change to its contents must be detected.
func TestFlippedBytes(t *testing.T) {
	path := createSmallBase(t)
	want := contents(t, path)
	rnd := rand.New(rand.NewPCG(1, 4))
	detected, used := 0, usedBytes(t, path)
	for range rounds(600) {
		at, bit := rnd.Int64N(used), rnd.IntN(8)
		flipBit(t, path, at, bit)
		got, ok := tryContents(t, path)
		flipBit(t, path, at, bit)
		if !ok {
			detected++
		} else if got != want {
			t.Fatalf("a flip went unnoticed:\n%s\nwant\n%s", got, want)
		}
	}
	if detected < rounds(50) {
		t.Errorf("only %d of %d flips were detected", detected, rounds(600))
	}
}

// flipBit flips one bit of a file in place. A second call restores it.
func flipBit(t *testing.T, path string, at int64, bit int) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	_, readErr := f.ReadAt(b[:], at)
	b[0] ^= 1 << bit
	_, err = f.WriteAt(b[:], at)
	if err := errors.Join(readErr, err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// tryContents opens a possibly corrupt file and returns its contents and whether it is intact.
func tryContents(t *testing.T, path string) (string, bool) {
	db, err := Open(path, Options{NoSync: true, InitialMmap: 1 << 20, ReadOnly: true})
	if err != nil {
		return "", false
	}
	defer db.Close()
	var findings []Finding
	err = db.View(func(tx *Tx) (err error) { findings, err = tx.Check(context.Background()); return err })
	if err != nil || len(findings) > 0 {
		// Reading a corrupt file may fail but must not panic.
		_, _ = dump(db)
		return "", false
	}
	s, err := dump(db)
	return s, err == nil
}

func contents(t *testing.T, path string) string {
	t.Helper()
	s, ok := tryContents(t, path)
	if !ok {
		t.Fatal("the file is corrupt")
	}
	return s
}

// dump returns all records, feed rows and history rows as text.
func dump(db *DB) (string, error) {
	var b strings.Builder
	err := db.View(func(tx *Tx) error {
		rev, err := tx.Rev()
		fmt.Fprintln(&b, rev, err)
		for _, e := range tx.entities() {
			for r, err := range tx.scanWithTombstones(e) {
				if err != nil {
					return err
				}
				fmt.Fprintf(&b, "%d %s %x\n", e, r.ID, crm.AppendRecord(nil, r))
			}
		}
		for t := range tx.Territories() {
			for e, err := range tx.Feed(t, 0) {
				if err != nil {
					return err
				}
				fmt.Fprintln(&b, t, e)
			}
		}
		history := tx.history.bucket().Cursor()
		for key, row := history.First(); key != nil; key, row = history.Next() {
			fmt.Fprintf(&b, "%x %x\n", key, row)
		}
		r, err := NewReader(tx, nil)
		if err != nil {
			return err
		}
		_, err = r.Search("haus", nil, 10)
		return err
	})
	return b.String(), err
}

// TestCorruptionWhileOpen overwrites pages of an open file, as a failing disk would. Reads must succeed or
// fail with code corrupt, and never panic.
func TestCorruptionWhileOpen(t *testing.T) {
	// bbolt copies an unaligned inline bucket to the heap and trusts its offsets. If they are corrupt, its keys point
	// outside the copy, and a garbage collection that finds such a pointer ends the process. No code can recover
	// from that, so this test covers only the reads themselves.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	path := createSmallBase(t)
	original, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	rnd := rand.New(rand.NewPCG(1, 5))
	for range 40 {
		db := openBaseAt(t, path)
		w, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		for range 30 {
			at := 2*4096 + rnd.Int64N(int64(len(original))-2*4096)
			if _, err := w.WriteAt([]byte{byte(rnd.Uint32()), byte(rnd.Uint32())}, at); err != nil {
				t.Fatal(err)
			}
		}
		w.Close()
		if _, err := dump(db); err != nil && crm.CodeOf(err) != crm.CodeCorrupt && crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("read of a corrupt file: %v", err)
		}
		if err := db.Update(func(tx *Tx) error { return tx.Put(account(9, 16, 9, "New")) }); err != nil && crm.CodeOf(err) == crm.CodeInternal {
			t.Errorf("write to a corrupt file: %v", err)
		}
		db.Close()
		if err := os.WriteFile(path, original, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestCrash copies the file during writes to simulate a crash. Each copy must hold a prefix of the
// commits, with none partly applied.
func TestCrash(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "base.db")
	db := openBaseAt(t, path)
	put(t, db, append(metadataRecords(1, accountEntity()), metadataRecords(1, dealEntity())...)...)
	states := map[crm.Rev]string{}
	for rev := crm.Rev(2); rev < 20; rev++ {
		a := account(int(rev)%5, 16, rev, fmt.Sprintf("Account %d", rev))
		err := db.Update(func(tx *Tx) error {
			if err := errors.Join(tx.Put(a), tx.Put(deal(50+int(rev), a, rev, "D", 5)), tx.SetRev(rev)); err != nil {
				return err
			}
			copyFile(t, path, filepath.Join(dir, "before")) // this copy must contain nothing of the open transaction
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		states[rev], err = dump(db)
		if err != nil {
			t.Fatal(err)
		}
		copyFile(t, path, filepath.Join(dir, "after"))
		if rev > 2 {
			checkFileState(t, filepath.Join(dir, "before"), states[rev-1])
		}
		checkFileState(t, filepath.Join(dir, "after"), states[rev])
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func checkFileState(t *testing.T, path, want string) {
	t.Helper()
	db := openBaseAt(t, path)
	defer db.Close()
	checkBase(t, db)
	if got, err := dump(db); err != nil || got != want {
		t.Fatalf("after the crash: %v\n%s\nwant\n%s", err, got, want)
	}
}

func TestReplaceAndCompact(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	copyPath := filepath.Join(filepath.Dir(db.Path()), "copy")
	f, err := os.Create(copyPath)
	if err != nil {
		t.Fatal(err)
	}
	view(t, db, func(tx *Tx) error { _, err := tx.WriteTo(f); return err })
	f.Close()
	before, err := dump(db)
	if err != nil {
		t.Fatal(err)
	}
	secret := account(8, 17, 9, "Purgatory")
	setCell(secret, accountCode, crm.TextValue("TOPSECRET"))
	put(t, db, secret)
	update(t, db, func(tx *Tx) error { _, err := tx.DropTerritory(17); return err })
	if err := db.Compact(); err != nil {
		t.Fatal(err)
	}
	checkBase(t, db)
	if b, err := os.ReadFile(db.Path()); err != nil || bytes.Contains(b, []byte("TOPSECRET")) || bytes.Contains(b, []byte("topsecret")) {
		t.Errorf("a compacted file keeps a purged value (%v)", err)
	}
	put(t, db, account(8, 16, 9, "Later"))
	if err := db.Replace(copyPath); err != nil {
		t.Fatal(err)
	}
	checkBase(t, db)
	if after, err := dump(db); err != nil || after != before {
		t.Errorf("after Replace: %v\n%s\nwant\n%s", err, after, before)
	}
	if _, err := os.Stat(copyPath); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat of the replacement file = %v, want ErrNotExist", err)
	}
	for name, bad := range map[string][]byte{"missing": nil, "garbage": []byte("garbage")} {
		path := filepath.Join(filepath.Dir(db.Path()), name)
		if bad != nil {
			if err := os.WriteFile(path, bad, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Replace(path); err == nil {
			t.Errorf("Replace with a %s file succeeded", name)
		}
		if after, err := dump(db); err != nil || after != before {
			t.Errorf("after Replace with a %s file: %v", name, err)
		}
	}
}

// TestReplaceWaitsForReaders checks that an open read transaction keeps working while Replace waits.
func TestReplaceWaitsForReaders(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	other := createSmallBase(t)
	var wg sync.WaitGroup
	view(t, db, func(tx *Tx) error {
		started := make(chan struct{})
		wg.Go(func() {
			close(started)
			if err := db.Replace(other); err != nil {
				t.Error(err)
			}
		})
		<-started
		for range 100 {
			if r, err := tx.Record(entityAccount, recordID(1)); err != nil || r == nil {
				t.Fatalf("Record during Replace: %v, %v", r, err)
			}
		}
		return nil
	})
	wg.Wait()
	checkBase(t, db)
}

func TestConcurrentReadersAndWriter(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	var wg sync.WaitGroup
	done := make(chan struct{})
	for range 3 {
		wg.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				if err := db.View(checkSnapshotConsistent); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for rev := crm.Rev(10); rev < 150; rev++ {
		a := account(1, 16, rev, fmt.Sprintf("Name %d", rev))
		update(t, db, func(tx *Tx) error { return errors.Join(tx.Put(a), tx.SetRev(rev)) })
		if rev%50 == 0 {
			if err := db.Compact(); err != nil {
				t.Error(err)
			}
		}
	}
	close(done)
	wg.Wait()
}

// checkSnapshotConsistent returns an error if the snapshot mixes data from different commits.
func checkSnapshotConsistent(tx *Tx) error {
	rev, err := tx.Rev()
	if err != nil {
		return err
	}
	r, err := tx.Record(entityAccount, recordID(1))
	if err != nil || rev > 0 && r.Stamp.Rev != rev {
		return fmt.Errorf("record of rev %d in a snapshot of rev %d: %v", r.Stamp.Rev, rev, err)
	}
	d, err := tx.Digest(16)
	if err != nil {
		return err
	}
	b, err := tx.Buckets(16)
	if err != nil || DigestOf(b) != d {
		return fmt.Errorf("the cached digest does not match the snapshot: %v", err)
	}
	return nil
}

func TestDiskFull(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	size := fileSize(t, db.Path())
	db.Close()
	db, err := Open(db.Path(), Options{NoSync: true, InitialMmap: 64 << 10, MaxSize: int(size) + 64<<10})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	before, err := dump(db)
	if err != nil {
		t.Fatal(err)
	}
	big := crm.TextValue(strings.Repeat("x", crm.MaxText))
	err = db.Update(func(tx *Tx) error {
		for n := range 50 {
			r := account(100+n, 16, 9, "Big")
			setCell(r, accountCity, big)
			if err := tx.Put(r); err != nil {
				return err
			}
		}
		return nil
	})
	if crm.CodeOf(err) != crm.CodeDiskFull || !strings.Contains(err.Error(), "nothing was acknowledged") {
		t.Fatalf("Update of a full file: %v", err)
	}
	if after, err := dump(db); err != nil || after != before {
		t.Errorf("a failed commit changed the file: %v", err)
	}
	put(t, db, account(1, 16, 10, "Small"))
	checkBase(t, db)
	for _, cause := range []error{syscall.ENOSPC, &os.PathError{Op: "write", Path: "x", Err: syscall.EDQUOT}} {
		if got := crm.CodeOf(db.kv.WrapError("commit", fmt.Errorf("write: %w", cause))); got != crm.CodeDiskFull {
			t.Errorf("%v has code %q", cause, got)
		}
	}
}

func TestUnrelatedPanicsPropagate(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	defer func() {
		if r := recover(); r != "mine" {
			t.Errorf("recovered %v, want the original panic value", r)
		}
		put(t, db, account(1, 16, 10, "After")) // would block if the previous transaction were still open
	}()
	_ = db.Update(func(*Tx) error { panic("mine") })
}

func TestClosed(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	if err := errors.Join(db.Close(), db.Close()); err != nil {
		t.Fatal(err)
	}
	for op, err := range map[string]error{
		"View":    db.View(func(*Tx) error { return nil }),
		"Update":  db.Update(func(*Tx) error { return nil }),
		"Compact": db.Compact(),
	} {
		if crm.CodeOf(err) != crm.CodeUnavailable {
			t.Errorf("%s of a closed file: %v", op, err)
		}
	}
}

func TestStatsAndCommitHook(t *testing.T) {
	var commits []CommitStats
	path := createSmallBase(t)
	db, err := Open(path, Options{InitialMmap: 1 << 20, OnCommit: func(c CommitStats) { commits = append(commits, c) }})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	commits = nil
	put(t, db, account(4, 16, 9, "A"))
	if len(commits) != 1 || commits[0].Pages == 0 || commits[0].Duration < commits[0].Write || commits[0].Write == 0 {
		t.Errorf("commits = %+v", commits)
	}
	view(t, db, func(*Tx) error {
		s := db.Stats()
		if s.Bytes != fileSize(t, path) || s.OpenReads != 1 || s.Commits == 0 || s.LastCommit != commits[0].Duration || s.MaxCommit > s.TotalCommit {
			t.Errorf("Stats = %+v", s)
		}
		return nil
	})
}

// TestReadOnlyWrites checks that writing in a read transaction fails.
func TestReadOnlyWrites(t *testing.T) {
	db := openBaseAt(t, createSmallBase(t))
	view(t, db, func(tx *Tx) error {
		if err := tx.SetRev(5); err == nil {
			t.Error("SetRev in a View succeeded")
		}
		if err := tx.Commit(); err == nil {
			t.Error("Commit of a read transaction succeeded")
		}
		return nil
	})
	put(t, db, account(4, 16, 9, "A"))
	view(t, db, func(tx *Tx) error { _, err := tx.WriteTo(io.Discard); return err })
}
