package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/tradepost-crm/tradepost/store/internal/checksum"
)

// The buckets of these tests.
const (
	plain  = "plain"
	packed = "packed"
	queue  = "queue" // numbered entries; plain holds their count
)

var testFormat = Format{Kind: "test", Version: 1, Buckets: []string{plain, packed, queue}, Packed: []string{packed}}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tempPath(t *testing.T) string { return filepath.Join(t.TempDir(), "test.db") }

func openAt(t *testing.T, path string, o Options) *File {
	t.Helper()
	f, err := Open(path, testFormat, o)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func openLogged(t *testing.T, path string, o Options) *File {
	t.Helper()
	o.WriteAheadLog, o.InitialMmap = true, 1<<16
	return openAt(t, path, o)
}

// withAndWithoutLog runs a test for both ways to commit.
func withAndWithoutLog(t *testing.T, test func(*testing.T, Options)) {
	t.Run("direct", func(t *testing.T) { test(t, Options{NoSync: true, InitialMmap: 1 << 20}) })
	t.Run("logged", func(t *testing.T) { test(t, Options{NoSync: true, InitialMmap: 1 << 20, WriteAheadLog: true}) })
}

func view(f *File, fn func(*Tx) error) error {
	tx, err := f.Begin(false)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	return tx.RecoverCorruption(func() error { return fn(tx) })
}

func update(f *File, fn func(*Tx) error) error {
	tx, err := f.Begin(true)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err = fn(tx); err == nil {
		_, err = tx.Commit()
	}
	return err
}

func entryKey(seq int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(seq)) }

func storedCount(tx *Tx) int {
	n, _ := binary.Varint(tx.Table(plain).Get([]byte("count")))
	return int(n)
}

func addToCount(tx *Tx, delta int) error {
	return tx.Table(plain).Put([]byte("count"), binary.AppendVarint(nil, int64(storedCount(tx)+delta)))
}

func putEntry(tx *Tx, seq int, value []byte) error {
	return errors.Join(tx.Table(queue).Put(entryKey(seq), checksum.Add(entryKey(seq), value)), addToCount(tx, 1))
}

func appendEntry(f *File, seq int) error {
	return update(f, func(tx *Tx) error { return putEntry(tx, seq, fmt.Appendf(nil, "entry %04d", seq)) })
}

// countEntries returns the number of entries, and an error unless they are intact and the count agrees with them.
func countEntries(f *File) (n int, err error) {
	err = view(f, func(tx *Tx) error {
		err := tx.Table(queue).ForEach(func(k, v []byte) error {
			n++
			_, err := checksum.Verify(k, v)
			return err
		})
		if count := storedCount(tx); err == nil && count != n {
			return fmt.Errorf("the queue has %d entries, but its count is %d", n, count)
		}
		return err
	})
	return n, err
}

func appendEntries(t *testing.T, f *File, first, last int) {
	t.Helper()
	for seq := first; seq <= last; seq++ {
		if err := appendEntry(f, seq); err != nil {
			t.Fatal(err)
		}
	}
}

func wantEntries(t *testing.T, f *File, want int) {
	t.Helper()
	if n, err := countEntries(f); n != want || err != nil {
		t.Errorf("the queue has %d entries, want %d; error: %v", n, want, err)
	}
}

// crashCopy copies the files of an open file, as a kill would leave them, and returns the copy's path.
func crashCopy(t *testing.T, f *File) string {
	t.Helper()
	f.writerMu.Lock()
	defer f.writerMu.Unlock()
	dir := t.TempDir()
	if err := errors.Join(f.wal.collect(), os.CopyFS(dir, os.DirFS(filepath.Dir(f.path)))); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, filepath.Base(f.path))
}
