package store

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

// A table is an opened bucket. In a file with a write-ahead log, it reads the transaction's buffers on top of
// bbolt and writes to its draft.
type table struct {
	FillPercent float64 // bbolt's FillPercent for later writes in a file without a write-ahead log; 0 for the default

	t      *transaction
	path   bucketPath
	bolt   *bolt.Bucket // nil if only the buffers have the bucket, or if one of them has cleared it
	packed bool         // bolt holds blocks of rows; see packed.go
	cursor *bolt.Cursor // reused by lookups; bbolt's Get creates a cursor per call
	frozen *bucketBuffer
	active *bucketBuffer // as of the start of a read transaction
	draft  *bucketDraft  // set by the first write
}

// openTable returns the table for b, which is bbolt's part of the bucket and may be nil.
func (t *transaction) openTable(path bucketPath, b *bolt.Bucket) *table {
	var open *table
	if t.preallocUsed < len(t.prealloc) {
		open = &t.prealloc[t.preallocUsed]
		t.preallocUsed++
	} else {
		open = new(table)
	}
	open.t, open.path, open.bolt, open.packed = t, path, b, isPacked(path.top)
	if t.snapshot == nil {
		return open
	}
	active, frozen := t.activeBuffer(), t.snapshot.frozen
	if active.cleared[path.top] || frozen.cleared[path.top] {
		open.bolt = nil
	}
	if open.active = active.buckets[path]; !active.cleared[path.top] {
		open.frozen = frozen.buckets[path]
	}
	return open
}

// layers returns the buffered writes, newest first. Each tree may be nil.
func (t *table) layers() [2]*itemTree {
	if d := t.t.draft; d != nil {
		return [2]*itemTree{d.items(t.path), t.frozen.items()}
	}
	return [2]*itemTree{t.active.items(), t.frozen.items()}
}

// Get returns the value of the key, nil if there is none.
func (t *table) Get(key []byte) []byte {
	v, _ := t.lookup(t.layers(), key)
	return v
}

// has reports whether the key exists.
func (t *table) has(key []byte) bool {
	_, ok := t.lookup(t.layers(), key)
	return ok
}

// lookup finds the key in the layers or in bbolt.
func (t *table) lookup(layers [2]*itemTree, key []byte) (value []byte, ok bool) {
	for _, tree := range layers {
		if tree == nil {
			continue
		}
		if it, ok := tree.Get(item{key: key}); ok {
			return it.value, it.value != nil
		}
	}
	if k, v := t.seekBolt(key); k != nil && bytes.Equal(k, key) {
		return v, true
	}
	return nil, false
}

// seek returns the first key >= key and its value.
func (t *table) seek(key []byte) (k, v []byte) {
	if t.layers() == [2]*itemTree{} {
		return t.seekBolt(key)
	}
	return t.Cursor().Seek(key)
}

func (t *table) seekBolt(key []byte) (k, v []byte) {
	if t.bolt == nil {
		return nil, nil
	}
	if t.cursor == nil {
		t.cursor = t.bolt.Cursor()
	}
	if t.packed {
		return (&packedCursor{blocks: t.cursor}).Seek(key)
	}
	return t.cursor.Seek(key)
}

// Put sets a key. The caller must not modify value until the transaction ends.
func (t *table) Put(key, value []byte) error {
	switch {
	case t.t.draft == nil && t.packed:
		return t.writeSorted(slices.Values([]item{{key, append([]byte{}, value...)}}))
	case t.t.draft == nil:
		return t.writableBolt(func(b *bolt.Bucket) error { return b.Put(key, value) })
	case len(key) == 0: // a key that bbolt rejects would make every checkpoint fail
		return berrors.ErrKeyRequired
	case len(key) > bolt.MaxKeySize:
		return berrors.ErrKeyTooLarge
	}
	t.write(opPut, key, value)
	return nil
}

// Delete removes a key, if it exists.
func (t *table) Delete(key []byte) error {
	switch {
	case t.t.draft == nil && t.packed:
		return t.writeSorted(slices.Values([]item{{key: key}}))
	case t.t.draft == nil:
		return t.writableBolt(func(b *bolt.Bucket) error { return b.Delete(key) })
	}
	kind := opUndo
	if _, below := t.lookup([2]*itemTree{t.frozen.items()}, key); below {
		kind = opDelete
	}
	t.write(kind, key, nil)
	return nil
}

// writeSorted applies writes whose keys are ascending, in a file without a write-ahead log.
func (t *table) writeSorted(writes iter.Seq[item]) error {
	return t.writableBolt(func(b *bolt.Bucket) error { return writeSorted(b, t.packed, writes) })
}

func (t *table) writableBolt(write func(*bolt.Bucket) error) error {
	if !t.t.writable {
		return berrors.ErrTxNotWritable
	}
	if t.FillPercent != 0 {
		t.bolt.FillPercent = t.FillPercent
	}
	return write(t.bolt)
}

func (t *table) write(kind opKind, key, value []byte) {
	if t.draft == nil {
		t.draft = t.t.draft.bucket(t.path)
	}
	t.t.draft.write(t.draft, kind, key, value)
}

// Bucket opens a nested bucket. It returns nil if there is none.
func (t *table) Bucket(name []byte) *table {
	var b *bolt.Bucket
	if t.bolt != nil {
		b = t.bolt.Bucket(name)
	}
	path := bucketPath{top: t.path.top}
	if t.t.snapshot != nil {
		path.nested = string(name)
	}
	if open := t.t.openTable(path, b); open.bolt != nil || open.active != nil || open.frozen != nil {
		return open
	}
	return nil
}

// CreateBucket creates a nested bucket, which must not exist.
func (t *table) CreateBucket(name []byte) (*table, error) {
	var created *bolt.Bucket
	var err error
	if t.t.draft == nil {
		err = t.writableBolt(func(b *bolt.Bucket) (err error) { created, err = b.CreateBucket(name); return err })
	}
	return t.t.openTable(bucketPath{t.path.top, string(name)}, created), err
}

// ForEachBucket calls fn with the name of each nested bucket, in order.
func (t *table) ForEachBucket(fn func(name []byte) error) error {
	names := map[string]bool{}
	if t.bolt != nil {
		if err := t.bolt.ForEachBucket(func(name []byte) error { names[string(name)] = true; return nil }); err != nil {
			return err
		}
	}
	if s := t.t.snapshot; s != nil {
		for _, b := range []buffer{t.t.activeBuffer(), s.frozen} {
			for path := range b.buckets {
				if path.top == t.path.top && path.nested != "" && t.Bucket([]byte(path.nested)) != nil {
					names[path.nested] = true
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if err := fn([]byte(name)); err != nil {
			return err
		}
	}
	return nil
}

// ForEach calls fn for each key, in order, until it returns an error.
func (t *table) ForEach(fn func(k, v []byte) error) (err error) {
	c := t.Cursor()
	for k, v := c.First(); k != nil && err == nil; k, v = c.Next() {
		err = fn(k, v)
	}
	return err
}

// A cursor iterates over a table. Its methods return a nil key at the end. Do not write to the table while
// iterating.
type cursor interface {
	First() (k, v []byte)
	Last() (k, v []byte)
	Seek(key []byte) (k, v []byte) // moves to the first key >= key
	Next() (k, v []byte)
	Prev() (k, v []byte)
}

// Cursor returns a cursor that is not positioned yet.
func (t *table) Cursor() cursor {
	var c cursor = emptyCursor{}
	switch {
	case t.bolt != nil && t.packed:
		c = &packedCursor{blocks: t.bolt.Cursor()}
	case t.bolt != nil:
		c = t.bolt.Cursor()
	}
	layers := t.layers()
	for _, tree := range slices.Backward(layers[:]) {
		if tree != nil && tree.Len() > 0 {
			c = newBufferCursor(tree, c)
		}
	}
	return c
}
