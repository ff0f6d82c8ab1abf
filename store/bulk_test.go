package store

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
		if err := CheckBoltFile(w.file.Name()); err != nil {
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

// The trees are large enough to interleave their pages and to start a background sync.
func TestBulkWriter_WritesTreesConcurrently(t *testing.T) {
	const valueSize = 1 << 10
	const keys = bulkSyncBytes / valueSize / 2
	w := createBulkFile(t)
	var refs [2]bucketRef
	var writers sync.WaitGroup
	for n := range refs {
		writers.Go(func() {
			tree := treeWriter{w: w}
			for i := range keys {
				tree.put(fmt.Appendf(nil, "%d %06d", n, i), make([]byte, valueSize))
			}
			refs[n] = tree.finish()
		})
	}
	writers.Wait()
	if err := errors.Join(w.finish(map[string]bucketRef{"0": refs[0], "1": refs[1]}), CheckBoltFile(w.file.Name())); err != nil {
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

func TestBulkWriter_ReportsFailedWrites(t *testing.T) {
	w := createBulkFile(t)
	if err := errors.Join(w.file.Close(), w.finish(nil)); !errors.Is(err, os.ErrClosed) {
		t.Errorf("writing to a closed file: %v, want os.ErrClosed", err)
	}
}
