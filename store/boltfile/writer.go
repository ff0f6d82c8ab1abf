package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

// A Writer writes a new bbolt file from sorted keys. It builds each B+ tree from the leaves up and
// writes every page once. bbolt has no such interface, and its Put searches the tree and
// allocates for every key. The page format is the one that [Check] reads.
//
// Several goroutines may write trees at once. After an error it writes nothing more, and Finish returns the error.
type Writer struct {
	file     *os.File // empty at first
	pageSize int
	maxSize  int // bytes; 0: no limit
	err      atomic.Pointer[error]
	buffers  sync.Pool // of *[]byte

	syncNeeded chan struct{}
	syncer     sync.WaitGroup
	stopSyncer func()

	mu     sync.Mutex // protects the rest
	pages  uint64     // pages added
	buffer *[]byte    // the last of them, which are not written yet
}

const (
	bulkBufferBytes = 256 << 10
	// bulkSyncBytes is the interval of the background syncs, which leave little to do for the final one.
	bulkSyncBytes = 32 << 20
)

// A Writer begins the file with two meta pages and an empty freelist, without which bbolt would read the
// whole file to find its free pages.
const (
	freelistPage = 2
	flagMeta     = 0x04
	flagFreelist = 0x10
)

// SequentialFillPercent is bbolt's FillPercent for buckets whose keys are inserted in order. A Writer fills pages to it.
const SequentialFillPercent = 0.9

// ErrKeyOrder is wrapped by the error of a Writer whose keys were not ascending.
var ErrKeyOrder = errors.New("keys are out of order")

// WriterOptions configures a [Writer].
type WriterOptions struct {
	MaxSize int  // bytes the file may grow to; 0: no limit
	NoSync  bool // do not sync in the background
}

// NewWriter returns a writer for an empty file. The caller must call Finish or Abort.
func NewWriter(file *os.File, o WriterOptions) *Writer {
	w := &Writer{file: file, pageSize: os.Getpagesize(), maxSize: o.MaxSize, buffer: new([]byte), syncNeeded: make(chan struct{}, 1)}
	w.buffers.New = func() any { return new([]byte) }
	w.stopSyncer = sync.OnceFunc(func() { close(w.syncNeeded) })
	if !o.NoSync {
		w.syncer.Go(func() {
			for range w.syncNeeded {
				w.fail(file.Sync()) // a later sync would not report the error again
			}
		})
	}
	for _, flags := range []uint16{flagMeta, flagMeta, flagFreelist} {
		w.writePage(flags, 0, nil, nil)
	}
	return w
}

// fail keeps err, unless it is nil or there was an earlier one.
func (w *Writer) fail(err error) {
	if err != nil {
		w.err.CompareAndSwap(nil, &err)
	}
}

// Err returns the first error.
func (w *Writer) Err() error {
	if err := w.err.Load(); err != nil {
		return *err
	}
	return nil
}

// writePage adds a page, with as many overflow pages as it needs, and returns its number.
func (w *Writer) writePage(flags uint16, count int, elements, data []byte) uint64 {
	size := pageHeaderSize + len(elements) + len(data)
	overflow := (size - 1) / w.pageSize
	w.mu.Lock()
	id, buffer := w.pages, w.buffer
	p := nativeEndian.AppendUint16(nativeEndian.AppendUint64(*buffer, id), flags)
	p = nativeEndian.AppendUint32(nativeEndian.AppendUint16(p, uint16(count)), uint32(overflow))
	*buffer = append(append(append(p, elements...), data...), make([]byte, (overflow+1)*w.pageSize-size)...)
	w.pages += uint64(overflow + 1)
	end, full := w.pages, len(*buffer) >= bulkBufferBytes
	if full {
		w.buffer = w.buffers.Get().(*[]byte)
	}
	w.mu.Unlock()
	if full {
		w.flush(buffer, end)
	}
	return id
}

// flush writes and recycles a buffer of the pages before page end.
func (w *Writer) flush(buffer *[]byte, end uint64) {
	to := int64(end) * int64(w.pageSize)
	from := to - int64(len(*buffer))
	if w.maxSize > 0 && to > int64(w.maxSize) {
		w.fail(berrors.ErrMaxSizeReached)
	}
	if w.Err() == nil {
		_, err := w.file.WriteAt(*buffer, from)
		w.fail(err)
	}
	if from/bulkSyncBytes != to/bulkSyncBytes {
		select {
		case w.syncNeeded <- struct{}{}:
		default:
		}
	}
	*buffer = (*buffer)[:0]
	w.buffers.Put(buffer)
}

// A BucketRef locates a bucket that has been written.
type BucketRef struct{ root, sequence uint64 }

// Finish writes the top-level buckets' names and the meta pages. It does not sync or close the file.
func (w *Writer) Finish(buckets map[string]BucketRef) error {
	root := w.WriteParent(buckets)
	w.flush(w.buffer, w.pages)
	w.Abort()
	for txid := uint64(0); txid < 2 && w.Err() == nil; txid++ {
		var meta []byte
		for _, n := range []uint32{boltMagic, boltVersion, uint32(w.pageSize), 0} {
			meta = nativeEndian.AppendUint32(meta, n)
		}
		for _, n := range []uint64{root.root, root.sequence, freelistPage, w.pages, txid} {
			meta = nativeEndian.AppendUint64(meta, n)
		}
		h := fnv.New64a()
		h.Write(meta)
		_, err := w.file.WriteAt(nativeEndian.AppendUint64(meta, h.Sum64()), int64(txid)*int64(w.pageSize)+pageHeaderSize)
		w.fail(err)
	}
	return w.Err()
}

// Abort ends the background syncs. The file is invalid unless Finish has succeeded.
func (w *Writer) Abort() {
	w.stopSyncer()
	w.syncer.Wait()
}

// WriteParent writes a bucket that holds only the given buckets.
func (w *Writer) WriteParent(buckets map[string]BucketRef) BucketRef {
	t := w.NewTree()
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		t.putBucket([]byte(name), buckets[name])
	}
	return t.Finish()
}

// CopyBucket writes a copy of b and its nested buckets.
func (w *Writer) CopyBucket(b *bolt.Bucket) BucketRef {
	t, c := w.NewTree(), b.Cursor()
	for k, v := c.First(); k != nil && w.Err() == nil; k, v = c.Next() {
		if v == nil {
			t.putBucket(k, w.CopyBucket(b.Bucket(k)))
		} else {
			t.Put(k, v)
		}
	}
	return BucketRef{t.Finish().root, b.Sequence()}
}

// A Tree writes one bucket. Keys must be added in ascending order, and are not retained. It belongs to
// one goroutine.
type Tree struct {
	w        *Writer
	levels   []*openPage // the last page of each level, from the leaves up
	elements []byte      // scratch space for write
}

// NewTree begins a bucket.
func (w *Writer) NewTree() *Tree { return &Tree{w: w} }

// An openPage holds the elements of a page that is not written yet.
type openPage struct {
	elements []pageElement
	data     []byte // the key and value of each element
}

// A pageElement is an element of an openPage; see parseElement.
type pageElement struct {
	start, keySize, valueSize uint32 // start is the key's offset in data
	flags                     uint32 // in a leaf page
	child                     uint64 // in a branch page
}

func (p *openPage) key(i int) []byte { return p.data[p.elements[i].start:][:p.elements[i].keySize] }

// Put adds an entry. [Writer.Err] reports a failure.
func (t *Tree) Put(key, value []byte) { t.add(0, pageElement{}, key, value) }

func (t *Tree) putBucket(name []byte, b BucketRef) {
	t.add(0, pageElement{flags: flagBucketElement}, name, nativeEndian.AppendUint64(nativeEndian.AppendUint64(nil, b.root), b.sequence))
}

// add adds an element to a level. bbolt requires two elements in every branch page, so a page is written
// only when two are left for the next one: the one that made it too full, and e.
func (t *Tree) add(level int, e pageElement, key, value []byte) {
	if level == len(t.levels) {
		t.levels = append(t.levels, new(openPage))
	}
	p := t.levels[level]
	n := len(p.elements)
	if n > 0 && bytes.Compare(p.key(n-1), key) >= 0 {
		t.w.fail(fmt.Errorf("%w at level %d", ErrKeyOrder, level))
	}
	if n > 2 && float64(pageHeaderSize+n*elementSize+len(p.data)) > SequentialFillPercent*float64(t.w.pageSize) {
		last := p.elements[n-1]
		t.writeChild(level, &openPage{p.elements[:n-1], p.data[:last.start]})
		p.data, last.start = append(p.data[:0], p.data[last.start:]...), 0
		p.elements = append(p.elements[:0], last)
	}
	e.start, e.keySize, e.valueSize = uint32(len(p.data)), uint32(len(key)), uint32(len(value))
	p.elements, p.data = append(p.elements, e), append(append(p.data, key...), value...)
}

// writeChild writes a page that is not the root and adds it to its parent.
func (t *Tree) writeChild(level int, p *openPage) {
	t.add(level+1, pageElement{child: t.write(level, p)}, p.key(0), nil)
}

func (t *Tree) write(level int, p *openPage) uint64 {
	b, flags := t.elements[:0], uint16(flagLeaf)
	for i, e := range p.elements {
		offset := uint32((len(p.elements)-i)*elementSize) + e.start
		if level == 0 {
			b = nativeEndian.AppendUint32(nativeEndian.AppendUint32(b, e.flags), offset)
			b = nativeEndian.AppendUint32(nativeEndian.AppendUint32(b, e.keySize), e.valueSize)
		} else {
			b, flags = nativeEndian.AppendUint64(nativeEndian.AppendUint32(nativeEndian.AppendUint32(b, offset), e.keySize), e.child), flagBranch
		}
	}
	t.elements = b
	return t.w.writePage(flags, len(p.elements), b, p.data)
}

// Finish writes the remaining pages.
func (t *Tree) Finish() BucketRef {
	if len(t.levels) == 0 {
		return BucketRef{root: t.write(0, new(openPage))}
	}
	level := 0
	for ; level+1 < len(t.levels); level++ {
		t.writeChild(level, t.levels[level])
	}
	return BucketRef{root: t.write(level, t.levels[level])}
}
