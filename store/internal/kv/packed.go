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
func writeSorted(dst *bolt.Bucket, packed bool, writes iter.Seq[Item]) (err error) {
	m := blockMerger{dst: dst, cursor: dst.Cursor()}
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
	rows    []Item // the merged rows that are not written yet
	size    int    // their approximate encoded size
	scratch []byte
}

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
	for old, rest := CutRow(m.oldRows); old.Key != nil; old, rest = CutRow(rest) {
		order := bytes.Compare(old.Key, it.Key)
		if order > 0 {
			break
		}
		if m.oldRows = rest; order < 0 {
			m.keep(old)
		}
	}
	if it.Value != nil {
		m.keep(it)
	}
	return nil
}

func (m *blockMerger) keep(it Item) {
	m.rows, m.size = append(m.rows, it), m.size+2+len(it.Key)+len(it.Value)
}

// closeBlock replaces the open block with the merged rows, in blocks of about equal size.
func (m *blockMerger) closeBlock() error {
	for old, rest := CutRow(m.oldRows); old.Key != nil; old, rest = CutRow(rest) {
		m.keep(old)
	}
	if m.oldKey != nil && (len(m.rows) == 0 || !bytes.Equal(m.rows[len(m.rows)-1].Key, m.oldKey)) {
		if err := m.dst.Delete(m.oldKey); err != nil {
			return err
		}
	}
	blockSize, block := m.size/(m.size/maxBlockBytes+1), m.scratch[:0]
	for i, it := range m.rows {
		block = AppendRow(block, it.Key, it.Value)
		if len(block) < blockSize && i < len(m.rows)-1 {
			continue
		}
		if err := m.dst.Put(it.Key, bytes.Clone(block)); err != nil {
			return err
		}
		block = block[:0]
	}
	m.open, m.oldKey, m.oldRows, m.rows, m.size, m.scratch = false, nil, nil, m.rows[:0], 0, block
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
