package kv

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/tradepost-crm/tradepost/store/internal/radix"
)

// A buffer holds committed writes that are in the write-ahead log but not yet in bbolt. It is immutable once
// its transaction has committed; the next transaction shares the buckets that it does not change.
type buffer struct {
	buckets map[Path]*bucketBuffer
	cleared map[string]bool // top-level buckets whose older contents are deleted, including nested buckets
}

// A Path names a bucket. Nested is empty for a top-level bucket.
type Path struct{ Top, Nested string }

// A bucketBuffer holds the buffered writes of one bucket. Writes are only appended, and are sorted when the
// bucket is first read. Most index buckets are not read before the next checkpoint, so an edit does not pay
// for sorting their rows.
type bucketBuffer struct {
	tree     *itemTree // the older writes; may be nil
	unsorted []byte    // the newer writes, encoded by appendOp; later versions append to the same array

	sorted atomic.Pointer[itemTree] // all writes, once a reader has needed them
}

// An Item is a key with its value, or the latest write of a key.
type Item struct {
	Key   []byte
	Value []byte // nil if the key is deleted
}

// A treeItem is a compact Item. Most comparisons need only its head, which saves a cache miss for the key.
type treeItem struct {
	head uint64 // KeyHead of key
	key  []byte // its spare capacity holds value_size:uvarint value, or nothing if the key is deleted
}

// treeKey returns the treeItem by which key is searched or marked as deleted.
func treeKey(key []byte) treeItem { return treeItem{KeyHead(key), slices.Clip(key)} }

func (a treeItem) less(b treeItem) bool {
	if a.head != b.head {
		return a.head < b.head
	}
	return bytes.Compare(a.key, b.key) < 0
}

func (a treeItem) item() Item {
	value, _, _ := cutSized(a.key[len(a.key):cap(a.key)])
	return Item{slices.Clip(a.key), value}
}

// KeyHead returns the first eight bytes of a key as an integer with the same sort order.
func KeyHead(key []byte) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

// An itemTree holds items in key order. It hides the type of its B-tree from importers: the compiler would generate
// all methods of that generic type again for each package that can reach it through fields or method signatures.
type itemTree struct{ btree any }

func btreeOf(t *itemTree) *btree.BTreeG[treeItem] { return t.btree.(*btree.BTreeG[treeItem]) }

// treeDegree keeps nodes small, because each transaction copies the nodes that it changes.
const treeDegree = 8

// copyTreeMu serializes copies of shared trees. Copy writes to a field of the original that reads do not use.
var copyTreeMu sync.Mutex

// copyTree returns a copy-on-write copy of t, or an empty tree if t is nil.
func copyTree(t *itemTree) *itemTree {
	if t == nil {
		return &itemTree{btree.NewBTreeGOptions(treeItem.less, btree.Options{Degree: treeDegree, NoLocks: true})}
	}
	copyTreeMu.Lock()
	defer copyTreeMu.Unlock()
	return &itemTree{btreeOf(t).Copy()}
}

// items returns the writes of a committed bucket in key order, or nil if there are none. b may be nil.
func (b *bucketBuffer) items() *itemTree {
	switch {
	case b == nil:
		return nil
	case len(b.unsorted) == 0:
		return b.tree
	}
	t := b.sorted.Load()
	if t == nil {
		t = copyTree(b.tree)
		applyOps(t, b.unsorted)
		b.sorted.Store(t)
	}
	return t
}

func applyOps(tree *itemTree, ops []byte) {
	t := btreeOf(tree)
	var hint btree.PathHint
	for len(ops) > 0 {
		key, afterKey, _ := cutSized(ops[1:])
		_, rest, _ := cutSized(afterKey)
		switch opKind(ops[0]) {
		case opPut:
			keyEnd, opEnd := len(ops)-len(afterKey), len(ops)-len(rest)
			t.SetHint(treeItem{KeyHead(key), ops[keyEnd-len(key) : keyEnd : opEnd]}, &hint)
		case opDelete:
			t.SetHint(treeKey(key), &hint)
		case opUndo:
			t.DeleteHint(treeKey(key), &hint)
		}
		ops = rest
	}
}

// inOrder yields the writes of a committed bucket in key order. It is cheaper than items if nothing has read the
// bucket yet.
func (b *bucketBuffer) inOrder(yield func(Item) bool) {
	if b.tree != nil || b.sorted.Load() != nil || len(b.unsorted) > minOpSize*radix.MaxKeys {
		btreeOf(b.items()).Scan(func(it treeItem) bool { return yield(it.item()) })
		return
	}
	ops := make([]radix.Span, 0, len(b.unsorted)/typicalRowOpSize) // where each operation begins, and where its key is
	for rest := b.unsorted; len(rest) > 0; {
		start := len(b.unsorted) - len(rest)
		key, afterKey, _ := cutSized(rest[1:])
		keyEnd := len(b.unsorted) - len(afterKey)
		ops = append(ops, radix.Span{Start: uint32(start), KeyStart: uint32(keyEnd - len(key)), KeyEnd: uint32(keyEnd)})
		_, rest, _ = cutSized(afterKey)
	}
	order := radix.Sort(b.unsorted, ops)
	for i, entry := range order {
		kind, key, value, _, _ := cutOp(b.unsorted[ops[radix.Position(entry)].Start:])
		if kind == opUndo || i+1 < len(order) && bytes.Equal(key, ops[radix.Position(order[i+1])].Key(b.unsorted)) {
			continue
		}
		if kind == opDelete {
			value = nil
		}
		if !yield(Item{key, value}) {
			return
		}
	}
}

// An opKind is the type of one operation in a log record.
type opKind byte

const (
	opBucket opKind = iota + 1 // selects the bucket of the following operations: key is the top-level name, value the nested one
	opPut
	opDelete
	opUndo  // deletes a key that only the buffer has, so that cursors need not skip it later
	opClear // deletes the contents of the top-level bucket named key
)

const (
	minOpSize        = 4  // of a put or a deletion with a key of one byte and no value
	typicalRowOpSize = 24 // a little less than that of most index rows and words
)

// appendOp appends kind:1 key_size:uvarint key value_size:uvarint value.
func appendOp[T string | []byte](dst []byte, kind opKind, key, value T) []byte {
	dst = append(binary.AppendUvarint(append(dst, byte(kind)), uint64(len(key))), key...)
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

// cutOp decodes the first operation of b, which must not be empty. key and value alias b and are not nil.
func cutOp(b []byte) (kind opKind, key, value, rest []byte, ok bool) {
	if key, rest, ok = cutSized(b[1:]); ok {
		value, rest, ok = cutSized(rest)
	}
	return opKind(b[0]), key, value, rest, ok
}

func cutSized(b []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil, false
	}
	end := n + int(size)
	return b[n:end:end], b[end:], true
}

// A draft is the next version of a buffer, with the log record that leads to it. It belongs to the writable
// transaction.
type draft struct {
	buffer
	changed  map[Path]*bucketDraft
	selected *bucketDraft // bucket of the last operation in record
	record   []byte       // starts with room for the record's header
}

// A bucketDraft is a bucket that the draft has changed.
type bucketDraft struct {
	bucketBuffer
	path     Path
	ownsTree bool // tree is not shared with a committed version
}

// newDraft returns a draft that starts from b. It builds its record in scratch.
func newDraft(b buffer, scratch []byte) *draft {
	d := &draft{
		buffer:  buffer{maps.Clone(b.buckets), b.cleared},
		changed: make(map[Path]*bucketDraft, 32),
		record:  append(scratch[:0], make([]byte, recordHeaderSize)...),
	}
	if d.buckets == nil {
		d.buckets = map[Path]*bucketBuffer{}
	}
	return d
}

func (d *draft) isEmpty() bool { return len(d.record) == recordHeaderSize }

// bucket returns the bucket for writing.
func (d *draft) bucket(path Path) *bucketDraft {
	if d.selected != nil && d.selected.path == path {
		return d.selected
	}
	if b := d.changed[path]; b != nil {
		return b
	}
	b := &bucketDraft{path: path}
	if old := d.buckets[path]; old != nil {
		b.tree, b.unsorted = old.tree, old.unsorted
		if t := old.sorted.Load(); t != nil {
			b.tree, b.unsorted = t, old.unsorted[len(old.unsorted):]
		}
	}
	d.changed[path], d.buckets[path] = b, &b.bucketBuffer
	return b
}

// write adds an opPut, opDelete or opUndo. It copies key and value.
func (d *draft) write(b *bucketDraft, kind opKind, key, value []byte) {
	if d.selected != b {
		d.selected, d.record = b, appendOp(d.record, opBucket, b.path.Top, b.path.Nested)
	}
	start := len(d.record)
	d.record = appendOp(d.record, kind, key, value)
	op := d.record[start:]
	if len(b.unsorted)+len(op) > cap(b.unsorted) { // append would grow a large array by only a quarter
		b.unsorted = slices.Grow(b.unsorted, len(b.unsorted)+len(op)+minUnsortedGrowth)
	}
	b.unsorted = append(b.unsorted, op...)
}

const minUnsortedGrowth = 1 << 10

// clear deletes the contents of a top-level bucket.
func (d *draft) clear(top string) {
	maps.DeleteFunc(d.buckets, func(path Path, _ *bucketBuffer) bool { return path.Top == top })
	maps.DeleteFunc(d.changed, func(path Path, _ *bucketDraft) bool { return path.Top == top })
	cleared := map[string]bool{top: true}
	maps.Copy(cleared, d.cleared)
	d.cleared, d.selected, d.record = cleared, nil, appendOp(d.record, opClear, top, "")
}

// items is like bucketBuffer.items, and includes the draft's writes.
func (d *draft) items(path Path) *itemTree {
	b := d.changed[path]
	if b == nil {
		return d.buckets[path].items()
	}
	if len(b.unsorted) > 0 {
		if !b.ownsTree {
			b.tree, b.ownsTree = copyTree(b.tree), true
		}
		applyOps(b.tree, b.unsorted)
		b.unsorted = b.unsorted[len(b.unsorted):]
	}
	return b.tree
}

// replay applies the operations of a log record, and reports whether they are well formed.
func (d *draft) replay(ops []byte) bool {
	var b *bucketDraft
	for d.record = d.record[:recordHeaderSize]; len(ops) > 0; {
		kind, key, value, rest, ok := cutOp(ops)
		switch ops = rest; {
		case !ok:
			return false
		case kind == opBucket:
			b = d.bucket(Path{string(key), string(value)})
		case kind == opClear:
			d.clear(string(key))
			b = nil
		case b != nil && kind == opPut:
			d.write(b, opPut, key, value)
		case b != nil && (kind == opDelete || kind == opUndo): // the deletion of an older value may be in this buffer too
			d.write(b, opDelete, key, nil)
		default:
			return false
		}
	}
	return true
}
