package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// Check verifies that bbolt can safely traverse the file at path. One meta page must be valid. Every
// page reachable from it must lie within the file, be reached only once, carry its own page number, and
// hold its elements in bounds and in key order. Check treats the file as untrusted and reads all of
// it, at about 1 GB/s. The file must not be written during the check.
func Check(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	m, err := readMeta(f)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if m.pages > uint64(info.Size())/uint64(m.pageSize) {
		return fmt.Errorf("the file is truncated: expected %d pages of %d bytes, found %d bytes", m.pages, m.pageSize, info.Size())
	}
	w := newPageWalk(f, m)
	if err := w.run(); err != nil {
		return err
	}
	return w.checkFreelist()
}

// checkFreelist checks the list of free pages, if the file has one. Call it after the walk.
func (w *pageWalk) checkFreelist() error {
	if w.m.freelist == noFreelist {
		return nil
	}
	b, err := w.read(w.m.freelist, 0)
	if err != nil {
		return fmt.Errorf("freelist: %w", err)
	}
	count, ids := uint64(nativeEndian.Uint16(b[10:])), b[pageHeaderSize:]
	if count == 0xFFFF { // the first element holds the count
		count, ids = nativeEndian.Uint64(ids), ids[8:]
	}
	if nativeEndian.Uint16(b[8:]) != flagFreelist || count > uint64(len(ids)/8) {
		return errors.New("freelist: invalid header")
	}
	for i := range count {
		id := nativeEndian.Uint64(ids[8*i:])
		if id < 2 || id >= w.m.pages || w.seen[id/64]&(1<<(id%64)) != 0 {
			return fmt.Errorf("freelist: page %d is not free", id)
		}
		w.seen[id/64] |= 1 << (id % 64)
	}
	return nil
}

// A Visitor directs a [Walk]. With the zero value, the walk only validates the pages.
type Visitor struct {
	// From is where to start: names of nested buckets, then a key. It is nil for the beginning.
	From [][]byte
	// Visit, if set, is called for each value in order, with the names of its enclosing buckets. The arguments are
	// valid until it returns.
	Visit func(path [][]byte, key, value []byte) error
	// OnCorrupt is called for each corrupt subtree, which is then skipped. If it is nil, corruption ends the walk.
	OnCorrupt func(path [][]byte, keys KeyRange, err error) error
}

// Walk validates the pages of the snapshot that tx began with, and visits its entries. It reads the file through r
// instead of bbolt's mapping. It returns the first error of v, or the first corruption if v.OnCorrupt is nil.
func Walk(r io.ReaderAt, tx *bolt.Tx, pageSize int, v Visitor) error {
	w := newPageWalk(r, boltMeta{
		pageSize: uint32(pageSize),
		root:     uint64(tx.Cursor().Bucket().Root()),
		pages:    uint64(tx.Size()) / uint64(pageSize),
	})
	w.Visitor = v
	return w.run()
}

// A pageWalk traverses and validates the pages of one snapshot.
type pageWalk struct {
	r    io.ReaderAt
	m    boltMeta
	seen []uint64 // one bit per page

	Visitor

	path    [][]byte             // path of the current bucket
	buffers [maxDepth + 1][]byte // one page buffer per depth
	stopped bool                 // Visit or OnCorrupt returned an error
}

func newPageWalk(r io.ReaderAt, m boltMeta) *pageWalk {
	return &pageWalk{r: r, m: m, seen: make([]uint64, m.pages/64+1)}
}

// run walks the tree, starting at w.From.
func (w *pageWalk) run() error {
	return w.handleCorrupt(KeyRange{}, w.checkPage(w.m.root, KeyRange{}, 0))
}

// handleCorrupt passes a subtree's error to w.OnCorrupt, if set, which may let the walk continue.
func (w *pageWalk) handleCorrupt(keys KeyRange, err error) error {
	if err == nil || w.stopped || w.OnCorrupt == nil {
		return err
	}
	err = w.OnCorrupt(w.path, keys, err)
	w.stopped = err != nil
	return err
}

// A KeyRange is the range [Lo, Hi) of keys that a page may hold. A nil end is unbounded.
type KeyRange struct{ Lo, Hi []byte }

func (s KeyRange) contains(key []byte) bool {
	return bytes.Compare(key, s.Lo) >= 0 && (s.Hi == nil || bytes.Compare(key, s.Hi) < 0)
}

// maxDepth limits the height of the tree, including nested buckets. A valid file of any size stays far
// below it.
const maxDepth = 64

func (w *pageWalk) checkPage(id uint64, keys KeyRange, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("page %d: nested deeper than %d", id, maxDepth)
	}
	b, err := w.read(id, depth)
	if err == nil {
		err = w.checkElements(b, keys, depth)
	}
	if err != nil && !w.stopped {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return err
}

// read returns the page and its overflow pages and marks them as seen. The result is valid until the next
// read at the same depth.
func (w *pageWalk) read(id uint64, depth int) ([]byte, error) {
	if id < 2 || id >= w.m.pages {
		return nil, fmt.Errorf("page number is outside 2..%d", w.m.pages)
	}
	size := int(w.m.pageSize)
	b := slices.Grow(w.buffers[depth][:0], size)[:size]
	w.buffers[depth] = b
	if _, err := w.r.ReadAt(b, int64(id)*int64(size)); err != nil {
		return nil, err
	}
	overflow := uint64(nativeEndian.Uint32(b[12:]))
	if nativeEndian.Uint64(b) != id || overflow >= w.m.pages-id {
		return nil, fmt.Errorf("invalid header: page number %d with %d overflow pages", nativeEndian.Uint64(b), overflow)
	}
	for i := id; i <= id+overflow; i++ {
		if w.seen[i/64]&(1<<(i%64)) != 0 {
			return nil, fmt.Errorf("page %d is referenced twice", i)
		}
		w.seen[i/64] |= 1 << (i % 64)
	}
	if overflow > 0 {
		b = slices.Grow(b, int(overflow)*size)[:int(overflow+1)*size]
		w.buffers[depth] = b
		if _, err := w.r.ReadAt(b[size:], int64(id+1)*int64(size)); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// checkElements checks the contents of a page or an inline bucket.
func (w *pageWalk) checkElements(b []byte, keys KeyRange, depth int) error {
	flags, count := nativeEndian.Uint16(b[8:]), int(nativeEndian.Uint16(b[10:]))
	if flags != flagBranch && flags != flagLeaf || pageHeaderSize+count*elementSize > len(b) {
		return fmt.Errorf("flags %#x with %d elements in %d bytes", flags, count, len(b))
	}
	if flags == flagBranch && count == 0 {
		return errors.New("branch page has no elements")
	}
	from := w.startKey()
	for i := range count {
		e := b[pageHeaderSize+i*elementSize:]
		key, value, err := parseElement(e, flags)
		if err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
		if !keys.contains(key) || i > 0 && bytes.Equal(key, keys.Lo) {
			return fmt.Errorf("element %d: key out of order", i)
		}
		keys.Lo = key
		switch {
		case flags == flagBranch:
			err = w.checkChild(b, i, keys, from, depth)
		case bytes.Compare(key, from) < 0:
		case nativeEndian.Uint32(e)&flagBucketElement != 0:
			err = w.checkBucket(key, value, depth)
		case w.Visit != nil:
			err = w.Visit(w.path, key, value)
			w.stopped = err != nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startKey returns the first key to visit in the current bucket, or nil to visit all.
func (w *pageWalk) startKey() []byte {
	n := len(w.path)
	if n >= len(w.From) || !slices.EqualFunc(w.path, w.From[:n], bytes.Equal) {
		return nil
	}
	return w.From[n]
}

// checkChild checks the page under element i of a branch page, unless all of its keys are before from. Its
// keys must lie between those of elements i and i+1.
func (w *pageWalk) checkChild(b []byte, i int, keys KeyRange, from []byte, depth int) error {
	e := b[pageHeaderSize+i*elementSize:]
	if next := pageHeaderSize + (i+1)*elementSize; i+1 < int(nativeEndian.Uint16(b[10:])) {
		key, _, err := parseElement(b[next:], flagBranch)
		if err != nil {
			return fmt.Errorf("element %d: %w", i+1, err)
		}
		keys.Hi = key
	}
	if keys.Hi != nil && bytes.Compare(keys.Hi, from) <= 0 {
		return nil
	}
	return w.handleCorrupt(keys, w.checkPage(nativeEndian.Uint64(e[8:]), keys, depth+1))
}

// checkBucket checks a nested bucket. value holds its root page number, or 0 followed by an inline page.
func (w *pageWalk) checkBucket(name, value []byte, depth int) error {
	w.path = append(w.path, name)
	defer func() { w.path = w.path[:len(w.path)-1] }()
	return w.handleCorrupt(KeyRange{}, w.checkBucketRoot(value, depth))
}

func (w *pageWalk) checkBucketRoot(value []byte, depth int) error {
	if len(value) < bucketHeaderSize {
		return fmt.Errorf("bucket value is too short (%d bytes)", len(value))
	}
	if root := nativeEndian.Uint64(value); root != 0 {
		return w.checkPage(root, KeyRange{}, depth+1)
	}
	if len(value) < bucketHeaderSize+pageHeaderSize {
		return fmt.Errorf("bucket value is too short (%d bytes)", len(value))
	}
	return w.checkElements(value[bucketHeaderSize:], KeyRange{}, depth+1)
}
