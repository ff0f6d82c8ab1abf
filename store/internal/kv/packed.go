package kv

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/store/boltfile"
)

// A packed bucket stores many rows in each bbolt value. A block is a sequence of key_size:uvarint key
// value_size:uvarint value in key order, and its bbolt key is that of its last row.
//
// bbolt searches its tree for each key that it inserts, and an edit has dozens of small rows. Those of one
// checkpoint or bulk write are mostly adjacent, such as the rows of a common word, so they share a search and take
// less space.

// maxBlockBytes is the size above which a block is split. Larger blocks make a lookup and a lone insert slower.
const maxBlockBytes = 768

// AppendRow appends key_size:uvarint key value_size:uvarint value to a block.
func AppendRow(block, key, value []byte) []byte {
	block = append(binary.AppendUvarint(block, uint64(len(key))), key...)
	return append(binary.AppendUvarint(block, uint64(len(value))), value...)
}

// CutRow decodes the first row of a block. The key is nil at the end of the block. A damaged row ends the block
// too: packed rows are derived data, and a check finds those that are missing.
func CutRow(block []byte) (it Item, rest []byte) {
	if len(block) > 0 && 0 < block[0] && block[0] < 0x80 { // in nearly all rows, both sizes take one byte
		if keyEnd := 1 + int(block[0]); keyEnd < len(block) && block[keyEnd] < 0x80 {
			if end := keyEnd + 1 + int(block[keyEnd]); end <= len(block) {
				return Item{block[1:keyEnd:keyEnd], block[keyEnd+1 : end : end]}, block[end:]
			}
		}
	}
	key, rest, ok := cutSized(block)
	if !ok || len(key) == 0 {
		return Item{}, nil
	}
	value, rest, ok := cutSized(rest)
	if !ok {
		return Item{}, nil
	}
	return Item{key, value}, rest
}

// CheckBlock validates a block with the given bbolt key, and its rows unless checkRow is nil.
func CheckBlock(key, block []byte, checkRow func(k, v []byte) error) error {
	var last Item
	for len(block) > 0 {
		it, rest := CutRow(block)
		if bytes.Compare(it.Key, last.Key) <= 0 {
			return errors.New("a row of the block is damaged or out of order")
		}
		if checkRow != nil {
			if err := checkRow(it.Key, it.Value); err != nil {
				return err
			}
		}
		last, block = it, rest
	}
	if !bytes.Equal(last.Key, key) {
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
		if it, rest := CutRow(c.block[c.end:]); it.Key != nil {
			c.start, c.end = c.end, len(c.block)-len(rest)
			return it.Key, it.Value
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
		for it, rest := CutRow(before); it.Key != nil; it, rest = CutRow(rest) {
			k, v, c.start, c.end = it.Key, it.Value, c.end, len(before)-len(rest)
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
func (m *blockMerger) writeSorted(dst *bolt.Bucket, packed bool, writes iter.Seq[Item]) (err error) {
	m.dst, m.cursor = dst, dst.Cursor()
	var y Yielder
	for it := range writes {
		y.YieldEvery(rowsPerYield)
		switch {
		case packed:
			err = m.write(it)
		case it.Value == nil:
			err = dst.Delete(it.Key)
		default:
			err = dst.Put(it.Key, it.Value)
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
	rows    []byte // the merged rows that are not written yet
	lastKey []byte // of rows

	stored []byte // the latest blocks, which bbolt retains until its transaction ends
}

// store returns a copy of rows that stays valid until release.
func (m *blockMerger) store(rows []byte) []byte {
	const maxChunkBytes = 2 << 20 // more than a transaction of a checkpoint writes
	if len(m.stored)+len(rows) > cap(m.stored) {
		m.stored = make([]byte, 0, max(len(rows), min(2*cap(m.stored), maxChunkBytes)))
	}
	m.stored = append(m.stored, rows...)
	return m.stored[len(m.stored)-len(rows):]
}

// release lets the next transaction reuse the memory of the blocks.
func (m *blockMerger) release() { m.stored = m.stored[:0] }

func (m *blockMerger) write(it Item) error {
	if m.oldKey != nil && bytes.Compare(it.Key, m.oldKey) > 0 {
		if err := m.closeBlock(); err != nil {
			return err
		}
	}
	if !m.open {
		m.open = true
		m.oldKey, m.oldRows = m.cursor.Seek(it.Key)
	}
	m.keepBefore(it.Key)
	if old, rest := CutRow(m.oldRows); bytes.Equal(old.Key, it.Key) {
		m.oldRows = rest
	}
	if it.Value != nil {
		m.rows, m.lastKey = AppendRow(m.rows, it.Key, it.Value), it.Key
	}
	return nil
}

// keepBefore moves the old rows before key, or all if key is nil, to the merged rows.
func (m *blockMerger) keepBefore(key []byte) {
	left, lastKey := m.oldRows, m.lastKey
	for {
		old, rest := CutRow(left)
		if old.Key == nil || key != nil && bytes.Compare(old.Key, key) >= 0 {
			break
		}
		left, lastKey = rest, old.Key
	}
	m.rows = append(m.rows, m.oldRows[:len(m.oldRows)-len(left)]...)
	m.oldRows, m.lastKey = left, lastKey
}

// closeBlock replaces the open block with the merged rows, in blocks of about equal size.
func (m *blockMerger) closeBlock() error {
	m.keepBefore(nil)
	if m.oldKey != nil && !bytes.Equal(m.lastKey, m.oldKey) {
		if err := m.dst.Delete(m.oldKey); err != nil {
			return err
		}
	}
	blockSize := len(m.rows) / (len(m.rows)/maxBlockBytes + 1)
	for rows := m.store(m.rows); len(rows) > 0; {
		last, rest := Item{Key: m.lastKey}, []byte(nil)
		if len(rows) > blockSize {
			for rest = rows; len(rows)-len(rest) < blockSize; {
				last, rest = CutRow(rest)
			}
		}
		if err := m.dst.Put(last.Key, rows[:len(rows)-len(rest)]); err != nil {
			return err
		}
		rows = rest
	}
	m.open, m.oldKey, m.oldRows, m.rows, m.lastKey = false, nil, nil, m.rows[:0], nil
	return nil
}

// A BlockWriter writes a new packed bucket. Keys must be added in ascending order, and are not retained.
type BlockWriter struct {
	tree           *boltfile.Tree
	block, lastKey []byte
}

// NewBlockWriter returns a writer that adds blocks to tree. The caller must flush it before finishing the tree.
func NewBlockWriter(tree *boltfile.Tree) *BlockWriter { return &BlockWriter{tree: tree} }

// Put adds a row.
func (w *BlockWriter) Put(key, value []byte) {
	if len(w.block)+len(key)+len(value) > maxBlockBytes {
		w.Flush()
	}
	w.block, w.lastKey = AppendRow(w.block, key, value), append(w.lastKey[:0], key...)
}

// Flush writes the current block, if it has any rows.
func (w *BlockWriter) Flush() {
	if len(w.block) > 0 {
		w.tree.Put(w.lastKey, w.block)
		w.block = w.block[:0]
	}
}
