package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// createBulkFile returns a bulkWriter for a new file.
func createBulkFile(t *testing.T) *bulkWriter {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "bulk.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return newBulkWriter(file, Options{})
}

// bbolt must accept trees of every shape, and be able to take them apart again. Long keys make small trees
// deep, so the sizes cover every way in which the last page of each level can end.
func TestBulkWriter_WritesValidTrees(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	key := func(i int) []byte { return fmt.Appendf(nil, "%04d%s", i, strings.Repeat("k", os.Getpagesize()/4)) }
	value := func(i int) string { return strings.Repeat("v", []int{0, 1, 50, 0, 3 * os.Getpagesize()}[i%5]) }
	for size := range 70 {
		w := createBulkFile(t)
		outer, inner := treeWriter{w: w}, treeWriter{w: w}
		for i := range size {
			inner.put(key(i), []byte(value(i)))
		}
		outer.putBucket([]byte("inner"), bucketRef{inner.finish().root, 7})
		if err := w.finish(map[string]bucketRef{"outer": outer.finish()}); err != nil {
			t.Fatal(err)
		}
		if err := checkFile(w.file.Name()); err != nil {
			t.Fatalf("%d keys: %v", size, err)
		}
		db, err := bolt.Open(w.file.Name(), 0o600, &bolt.Options{NoSync: true, NoFreelistSync: true})
		if err != nil {
			t.Fatal(err)
		}
		for step, i := range append(random.Perm(size), size) { // the last key was never there
			err := db.Update(func(tx *bolt.Tx) (err error) {
				for problem := range tx.Check() {
					err = errors.Join(err, problem)
				}
				b := tx.Bucket([]byte("outer")).Bucket([]byte("inner"))
				if n := b.Stats().KeyN; n != size-step || b.Sequence() != 7 {
					t.Errorf("%d keys, step %d: %d keys and sequence %d", size, step, n, b.Sequence())
				}
				if v := b.Get(key(i)); i < size && (v == nil || string(v) != value(i)) {
					t.Errorf("%d keys: key %d has %d bytes, want %d", size, i, len(v), len(value(i)))
				}
				return errors.Join(err, b.Delete(key(i)))
			})
			if err != nil {
				t.Fatalf("%d keys, step %d: %v", size, step, err)
			}
		}
		db.Close()
	}
}

func TestBulkWriter_RejectsUnsortedKeys(t *testing.T) {
	for _, second := range []string{"a", "b"} {
		w := createBulkFile(t)
		tree := treeWriter{w: w}
		tree.put([]byte("b"), nil)
		tree.put([]byte(second), nil)
		if err := w.finish(map[string]bucketRef{"tree": tree.finish()}); !errors.Is(err, errKeyOrder) {
			t.Errorf("%q after \"b\": %v, want errKeyOrder", second, err)
		}
	}
}

func TestFileStream(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "stream"))
	if err != nil {
		t.Fatal(err)
	}
	want := make([]byte, streamSyncBytes+100)
	rand.NewChaCha8([32]byte{}).Read(want)
	s := newFileStream(file, false)
	_, err = s.Write(want)
	if err := errors.Join(err, s.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(file.Name()); !bytes.Equal(got, want) {
		t.Errorf("the file has other contents: %d bytes, %v; want %d", len(got), err, len(want))
	}
	for _, size := range []int{1, len(want)} {
		s = newFileStream(file, false)
		s.Write(want[:size])
		if err := s.Close(); !errors.Is(err, os.ErrClosed) {
			t.Errorf("%d bytes to a closed file: %v, want os.ErrClosed", size, err)
		}
	}
}
