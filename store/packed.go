package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/store/internal/boltfile"
)

// A packed bucket stores many rows in each bbolt value. A block is a sequence of key_size:uvarint key
// value_size:uvarint value in key order, and its bbolt key is that of its last row.
//
// bbolt searches its tree for each key that it inserts, and an edit has dozens of small rows. Those of one
// checkpoint or bulk write are mostly adjacent, such as the rows of a common word, so they share a search and take
// less space.

// maxBlockBytes is the size above which a block is split. Larger blocks make a lookup and a lone insert slower.
const maxBlockBytes = 768

// isPacked reports whether a top-level bucket, or the buckets nested in it, are packed.
func isPacked(top string) bool { return slices.Contains(packedBuckets, top) }

var packedBuckets = []string{bucketIndex.top(), bucketRoots.top(), bucketTombstoneLinks.top(), bucketWords.top(), bucketTouch.top()}

func appendRow(block, key, value []byte) []byte {
	block = append(binary.AppendUvarint(block, uint64(len(key))), key...)
	return append(binary.AppendUvarint(block, uint64(len(value))), value...)
}

// cutRow decodes the first row of a block. The key is nil at the end of the block. A damaged row ends the block
// too: packed rows are derived data, and a check finds those that are missing.
func cutRow(block []byte) (it item, rest []byte) {
	key, rest, ok := cutSized(block)
	if !ok || len(key) == 0 {
		return item{}, nil
	}
	value, rest, ok := cutSized(rest)
	if !ok {
		return item{}, nil
	}
	return item{key, value}, rest
}

// checkBlock validates a block with the given bbolt key, and its rows unless rule is nil.
func checkBlock(key, block []byte, rule *bucketRule) error {
	var last item
	for len(block) > 0 {
		it, rest := cutRow(block)
		if bytes.Compare(it.key, last.key) <= 0 {
			return errors.New("a row of the block is damaged or out of order")
		}
		if rule != nil {
			if err := rule.check(it.key, it.value); err != nil {
				return err
			}
		}
		last, block = it, rest
	}
	if !bytes.Equal(last.key, key) {
		return errors.New("the block does not end with the row that its key names")
	}
	return nil
}

// A packedCursor iterates over the rows of a packed bucket.
type packedCursor struct {
	blocks     *bolt.Cursor
	block      []byte
	start, end int // offsets of the current row in block
}

func (c *packedCursor) First() (k, v []byte) { return c.Seek(nil) }

func (c *packedCursor) Last() (k, v []byte) {
	_, c.block = c.blocks.Last()
	c.start = len(c.block)
	return c.Prev()
}

func (c *packedCursor) Seek(key []byte) (k, v []byte) {
	if k, c.block = c.blocks.Seek(key); k == nil {
		return nil, nil
	}
	c.end = 0
	for k, v = c.Next(); k != nil && bytes.Compare(k, key) < 0; {
		k, v = c.Next()
	}
	return k, v
}

func (c *packedCursor) Next() (k, v []byte) {
	for {
		if it, rest := cutRow(c.block[c.end:]); it.key != nil {
			c.start, c.end = c.end, len(c.block)-len(rest)
			return it.key, it.value
		}
		c.start, c.end = 0, 0
		if k, c.block = c.blocks.Next(); k == nil {
			return nil, nil
		}
	}
}

func (c *packedCursor) Prev() (k, v []byte) {
	for {
		before := c.block[:c.start]
		c.end = 0
		for it, rest := cutRow(before); it.key != nil; it, rest = cutRow(rest) {
			k, v, c.start, c.end = it.key, it.value, c.end, len(before)-len(rest)
		}
		if k != nil {
			return k, v
		}
		blockKey, block := c.blocks.Prev()
		if c.block, c.start = block, len(block); blockKey == nil {
			return nil, nil
		}
	}
}

// writeSorted applies writes to a bucket. Their keys must be ascending.
func writeSorted(dst *bolt.Bucket, packed bool, writes iter.Seq[item]) (err error) {
	m := blockMerger{dst: dst, cursor: dst.Cursor()}
	var y yielder
	for it := range writes {
		y.yieldEvery(rowsPerYield)
		switch {
		case packed:
			err = m.write(it)
		case it.value == nil:
			err = dst.Delete(it.key)
		default:
			err = dst.Put(it.key, it.value)
		}
		if err != nil {
			return err
		}
	}
	return m.closeBlock()
}

// A blockMerger merges writes into one block at a time.
type blockMerger struct {
	dst    *bolt.Bucket
	cursor *bolt.Cursor

	open    bool
	oldKey  []byte // key of the open block; nil if the writes come after all blocks
	oldRows []byte // its rows that are not merged yet
	rows    []item // the merged rows that are not written yet
	size    int    // their approximate encoded size
	scratch []byte
}

func (m *blockMerger) write(it item) error {
	if m.oldKey != nil && bytes.Compare(it.key, m.oldKey) > 0 {
		if err := m.closeBlock(); err != nil {
			return err
		}
	}
	if !m.open {
		m.open = true
		m.oldKey, m.oldRows = m.cursor.Seek(it.key)
	}
	for old, rest := cutRow(m.oldRows); old.key != nil; old, rest = cutRow(rest) {
		order := bytes.Compare(old.key, it.key)
		if order > 0 {
			break
		}
		if m.oldRows = rest; order < 0 {
			m.keep(old)
		}
	}
	if it.value != nil {
		m.keep(it)
	}
	return nil
}

func (m *blockMerger) keep(it item) {
	m.rows, m.size = append(m.rows, it), m.size+2+len(it.key)+len(it.value)
}

// closeBlock replaces the open block with the merged rows, in blocks of about equal size.
func (m *blockMerger) closeBlock() error {
	for old, rest := cutRow(m.oldRows); old.key != nil; old, rest = cutRow(rest) {
		m.keep(old)
	}
	if m.oldKey != nil && (len(m.rows) == 0 || !bytes.Equal(m.rows[len(m.rows)-1].key, m.oldKey)) {
		if err := m.dst.Delete(m.oldKey); err != nil {
			return err
		}
	}
	blockSize, block := m.size/(m.size/maxBlockBytes+1), m.scratch[:0]
	for i, it := range m.rows {
		block = appendRow(block, it.key, it.value)
		if len(block) < blockSize && i < len(m.rows)-1 {
			continue
		}
		if err := m.dst.Put(it.key, bytes.Clone(block)); err != nil {
			return err
		}
		block = block[:0]
	}
	m.open, m.oldKey, m.oldRows, m.rows, m.size, m.scratch = false, nil, nil, m.rows[:0], 0, block
	return nil
}

// A blockWriter writes a new packed bucket. Keys must be added in ascending order, and are not retained.
type blockWriter struct {
	tree           *boltfile.Tree
	block, lastKey []byte
}

func (w *blockWriter) put(key, value []byte) {
	if len(w.block)+len(key)+len(value) > maxBlockBytes {
		w.flush()
	}
	w.block, w.lastKey = appendRow(w.block, key, value), append(w.lastKey[:0], key...)
}

// flush writes the current block, if it has any rows, and returns the bucket's tree.
func (w *blockWriter) flush() *boltfile.Tree {
	if len(w.block) > 0 {
		w.tree.Put(w.lastKey, w.block)
		w.block = w.block[:0]
	}
	return w.tree
}
