package kv

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// A Table is an opened bucket. In a file with a write-ahead log, it reads the transaction's buffers on top of
// bbolt and writes to its draft. It, and the keys and values that it returns, are valid until the transaction ends.
// Its errors are those of bbolt; see [File.WrapError].
type Table struct {
	FillPercent float64 // bbolt's FillPercent for later writes in a file without a write-ahead log; 0 for the default

	t      *Tx
	path   Path
	bolt   *bolt.Bucket // nil if only the buffers have the bucket, or if one of them has cleared it
	packed bool         // bolt holds blocks of rows; see packed.go
	cursor *bolt.Cursor // reused by lookups; bbolt's Get creates a cursor per call
	frozen *bucketBuffer
	active *bucketBuffer // as of the start of a read transaction
	draft  *bucketDraft  // set by the first write

	absent map[string]bool // nested buckets that a read-only bolt was found to lack
}

// openTable returns the table for b, which is bbolt's part of the bucket and may be nil.
func (t *Tx) openTable(path Path, b *bolt.Bucket) *Table {
	if len(t.spareTables) == 0 {
		t.spareTables = make([]Table, 4)
	}
	open := &t.spareTables[0]
	t.spareTables = t.spareTables[1:]
	open.t, open.path, open.bolt, open.packed = t, path, b, t.f.format.isPacked(path.Top)
	if t.snapshot == nil {
		return open
	}
	active, frozen := t.activeBuffer(), t.snapshot.frozen
	if active.cleared[path.Top] || frozen.cleared[path.Top] {
		open.bolt = nil
	}
	if open.active = active.buckets[path]; !active.cleared[path.Top] {
		open.frozen = frozen.buckets[path]
	}
	return open
}

// layers returns the buffered writes, newest first. Each tree may be nil.
func (t *Table) layers() [2]*itemTree {
	if d := t.t.draft; d != nil {
		return [2]*itemTree{d.items(t.path), t.frozen.items()}
	}
	return [2]*itemTree{t.active.items(), t.frozen.items()}
}

// Get returns the value of the key, nil if there is none.
func (t *Table) Get(key []byte) []byte {
	v, _ := t.lookup(t.layers(), key)
	return v
}

// Has reports whether the key exists.
func (t *Table) Has(key []byte) bool {
	_, ok := t.lookup(t.layers(), key)
	return ok
}

// lookup finds the key in the layers or in bbolt.
func (t *Table) lookup(layers [2]*itemTree, key []byte) (value []byte, ok bool) {
	for _, tree := range layers {
		if tree == nil {
			continue
		}
		if it, ok := btreeOf(tree).Get(treeKey(key)); ok {
			value = it.item().Value
			return value, value != nil
		}
	}
	if k, v := t.seekBolt(key); k != nil && bytes.Equal(k, key) {
		return v, true
	}
	return nil, false
}

// MayHavePrefix returns false only if no key begins with prefix, which must not be empty. Keys that were deleted since
// the last checkpoint can count. It is much cheaper than opening a cursor.
func (t *Table) MayHavePrefix(prefix []byte) bool {
	for _, tree := range t.layers() {
		if tree == nil {
			continue
		}
		var next []byte
		btreeOf(tree).Ascend(treeKey(prefix), func(it treeItem) bool { next = it.key; return false })
		if bytes.HasPrefix(next, prefix) {
			return true
		}
	}
	next, _ := t.seekBolt(prefix)
	return bytes.HasPrefix(next, prefix)
}

// Seek returns the first key >= key and its value. Keys from end on may be missed; see [StopAt].
func (t *Table) Seek(key, end []byte) (k, v []byte) {
	if t.layers() == [2]*itemTree{} {
		return t.seekBolt(key)
	}
	c := t.Cursor()
	StopAt(c, end)
	return c.Seek(key)
}

func (t *Table) seekBolt(key []byte) (k, v []byte) {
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
func (t *Table) Put(key, value []byte) error {
	switch {
	case t.t.draft == nil && t.packed:
		return t.WriteSorted(slices.Values([]Item{{key, append([]byte{}, value...)}}))
	case t.t.draft == nil:
		return t.writableBolt(func(b *bolt.Bucket) error { return b.Put(key, value) })
	}
	if err := CheckKey(key); err != nil {
		return err
	}
	t.write(opPut, key, value)
	return nil
}

// CheckKey returns an error if key is empty or longer than 32 KiB. bbolt rejects such a key, so in the write-ahead
// log it would make every checkpoint fail.
func CheckKey(key []byte) error {
	switch {
	case len(key) == 0:
		return berrors.ErrKeyRequired
	case len(key) > bolt.MaxKeySize:
		return berrors.ErrKeyTooLarge
	}
	return nil
}

// Delete removes a key, if it exists.
func (t *Table) Delete(key []byte) error {
	switch {
	case t.t.draft == nil && t.packed:
		return t.WriteSorted(slices.Values([]Item{{Key: key}}))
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

// WriteSorted applies writes whose keys are ascending, in a file without a write-ahead log.
func (t *Table) WriteSorted(writes iter.Seq[Item]) error {
	return t.writableBolt(func(b *bolt.Bucket) error { return new(blockMerger).writeSorted(b, t.packed, writes) })
}

func (t *Table) writableBolt(write func(*bolt.Bucket) error) error {
	if !t.t.writable {
		return berrors.ErrTxNotWritable
	}
	if t.FillPercent != 0 {
		t.bolt.FillPercent = t.FillPercent
	}
	return write(t.bolt)
}

func (t *Table) write(kind opKind, key, value []byte) {
	if t.draft == nil {
		t.draft = t.t.draft.bucket(t.path)
	}
	t.t.draft.write(t.draft, kind, key, value)
}

// Bucket opens a nested bucket. It returns nil if there is none.
func (t *Table) Bucket(name []byte) *Table {
	b := t.boltBucket(name)
	if b == nil && !t.t.isBuffered(Path{t.path.Top, string(name)}) {
		return nil
	}
	path := Path{Top: t.path.Top}
	if t.t.snapshot != nil {
		path.Nested = string(name)
	}
	if open := t.t.openTable(path, b); open.bolt != nil || open.active != nil || open.frozen != nil {
		return open
	}
	return nil
}

// boltBucket returns bbolt's part of a nested bucket, or nil. Callers keep the buckets that they find, but ask again
// for the others, such as those of entities without records.
func (t *Table) boltBucket(name []byte) *bolt.Bucket {
	if t.bolt == nil || t.absent[string(name)] {
		return nil
	}
	b := t.bolt.Bucket(name)
	if b == nil && !t.bolt.Writable() {
		if t.absent == nil {
			t.absent = map[string]bool{}
		}
		t.absent[string(name)] = true
	}
	return b
}

// isBuffered reports whether a buffer has writes to the bucket.
func (t *Tx) isBuffered(path Path) bool {
	return t.snapshot != nil && (t.activeBuffer().buckets[path] != nil || t.snapshot.frozen.buckets[path] != nil)
}

// CreateBucket creates a nested bucket, which must not exist.
func (t *Table) CreateBucket(name []byte) (*Table, error) {
	var created *bolt.Bucket
	var err error
	if t.t.draft == nil {
		err = t.writableBolt(func(b *bolt.Bucket) (err error) { created, err = b.CreateBucket(name); return err })
	}
	return t.t.openTable(Path{t.path.Top, string(name)}, created), err
}

// ForEachBucket calls fn with the name of each nested bucket, in order.
func (t *Table) ForEachBucket(fn func(name []byte) error) error {
	names := map[string]bool{}
	if t.bolt != nil {
		if err := t.bolt.ForEachBucket(func(name []byte) error { names[string(name)] = true; return nil }); err != nil {
			return err
		}
	}
	if s := t.t.snapshot; s != nil {
		for _, b := range []buffer{t.t.activeBuffer(), s.frozen} {
			for path := range b.buckets {
				if path.Top == t.path.Top && path.Nested != "" && t.Bucket([]byte(path.Nested)) != nil {
					names[path.Nested] = true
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
func (t *Table) ForEach(fn func(k, v []byte) error) (err error) {
	c := t.Cursor()
	for k, v := c.First(); k != nil && err == nil; k, v = c.Next() {
		err = fn(k, v)
	}
	return err
}

// A Cursor iterates over a table. Its methods return a nil key at the end. Do not write to the table while
// iterating.
type Cursor interface {
	First() (k, v []byte)
	Last() (k, v []byte)
	Seek(key []byte) (k, v []byte) // moves to the first key >= key
	Next() (k, v []byte)
	Prev() (k, v []byte)
}

// Cursor returns a cursor that is not positioned yet. It misses nested buckets that only the write-ahead log has, so
// list those with [Table.ForEachBucket].
func (t *Table) Cursor() Cursor {
	var c Cursor = emptyCursor{}
	switch {
	case t.bolt != nil && t.packed:
		c = &packedCursor{blocks: t.bolt.Cursor()}
	case t.bolt != nil:
		c = t.bolt.Cursor()
	}
	layers := t.layers()
	for _, tree := range slices.Backward(layers[:]) {
		if tree != nil && btreeOf(tree).Len() > 0 {
			c = newBufferCursor(tree, c)
		}
	}
	return c
}

// CopyTo copies the bucket and its nested buckets to the new file of [File.Rewrite].
func (t *Table) CopyTo(w *boltfile.Writer) boltfile.BucketRef { return w.CopyBucket(t.bolt) }

// An Appender writes to a bucket through the write-ahead log. It is cheaper than a Table, because it neither opens
// nor reads the bucket. It copies keys and values. It is valid until the transaction ends or clears the bucket.
type Appender struct {
	draft  *draft
	bucket *bucketDraft
}

// Appender returns an Appender, creating a nested bucket if necessary. The transaction must be [Tx.Logged].
func (t *Tx) Appender(path Path) Appender { return Appender{t.draft, t.draft.bucket(path)} }

// Put sets a key, which must pass [CheckKey].
func (a Appender) Put(key, value []byte) { a.draft.write(a.bucket, opPut, key, value) }

// Delete removes a key. Cursors have to step over it until the next checkpoint.
func (a Appender) Delete(key []byte) { a.draft.write(a.bucket, opDelete, key, nil) }
