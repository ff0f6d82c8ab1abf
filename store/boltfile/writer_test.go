package boltfile

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// createBulkFile returns a Writer for a new file.
func createBulkFile(t *testing.T) *Writer {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "bulk.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return NewWriter(file, WriterOptions{})
}

// bbolt must accept trees of every shape, and be able to take them apart again. Long keys make small trees
// deep, so the sizes cover every way in which the last page of each level can end.
func TestWriter_WritesValidTrees(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	key := func(i int) []byte { return fmt.Appendf(nil, "%04d%s", i, strings.Repeat("k", os.Getpagesize()/4)) }
	value := func(i int) string { return strings.Repeat("v", []int{0, 1, 50, 0, 3 * os.Getpagesize()}[i%5]) }
	for size := range 70 {
		w := createBulkFile(t)
		outer, inner := w.NewTree(), w.NewTree()
		for i := range size {
			inner.Put(key(i), []byte(value(i)))
		}
		outer.putBucket([]byte("inner"), BucketRef{inner.Finish().root, 7})
		if err := w.Finish(map[string]BucketRef{"outer": outer.Finish()}); err != nil {
			t.Fatal(err)
		}
		if err := Check(w.file.Name()); err != nil {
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

func TestWriter_RejectsUnsortedKeys(t *testing.T) {
	for _, second := range []string{"a", "b"} {
		w := createBulkFile(t)
		tree := w.NewTree()
		tree.Put([]byte("b"), nil)
		tree.Put([]byte(second), nil)
		if err := w.Finish(map[string]BucketRef{"tree": tree.Finish()}); !errors.Is(err, ErrKeyOrder) {
			t.Errorf("%q after \"b\": %v, want ErrKeyOrder", second, err)
		}
	}
}

// The trees are large enough to interleave their pages and to start a background sync.
func TestWriter_WritesTreesConcurrently(t *testing.T) {
	const valueSize = 1 << 10
	const keys = bulkSyncBytes / valueSize / 2
	w := createBulkFile(t)
	var refs [2]BucketRef
	var writers sync.WaitGroup
	for n := range refs {
		writers.Go(func() {
			tree := w.NewTree()
			for i := range keys {
				tree.Put(fmt.Appendf(nil, "%d %06d", n, i), make([]byte, valueSize))
			}
			refs[n] = tree.Finish()
		})
	}
	writers.Wait()
	if err := errors.Join(w.Finish(map[string]BucketRef{"0": refs[0], "1": refs[1]}), Check(w.file.Name())); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(w.file.Name(), 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			if last, _ := b.Cursor().Last(); b.Stats().KeyN != keys || last[0] != name[0] {
				t.Errorf("bucket %s has %d keys up to %q, want its own %d", name, b.Stats().KeyN, last, keys)
			}
			return nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWriter_ReportsFailedWrites(t *testing.T) {
	w := createBulkFile(t)
	if err := errors.Join(w.file.Close(), w.Finish(nil)); !errors.Is(err, os.ErrClosed) {
		t.Errorf("writing to a closed file: %v, want os.ErrClosed", err)
	}
}
