package store

import (
	"bytes"
	"sort"

	"github.com/tradepost-crm/tradepost/store/internal/kv"
)

// A keyRange is the keys in [lo, hi). A nil lo or hi leaves that end unbounded.
type keyRange struct{ lo, hi []byte }

func prefixRange(p []byte) keyRange { return keyRange{p, prefixEnd(p)} }

func (r keyRange) contains(k []byte) bool {
	return bytes.Compare(k, r.lo) >= 0 && (r.hi == nil || bytes.Compare(k, r.hi) < 0)
}

// A rowSource is an ordered set of keys: a bucket, or sorted rows in memory.
type rowSource struct {
	bucket *kv.Table
	rows   []row
}

// A rowCursor iterates over a range of a rowSource in either direction. key is nil at the end. key and
// value are valid until the next call to next.
type rowCursor struct {
	keyRange
	desc       bool
	key, value []byte

	cursor   kv.Cursor // nil for rows in memory
	rows     []row
	rowIndex int
}

func newRowCursor(s rowSource, r keyRange, desc bool) *rowCursor {
	c := &rowCursor{keyRange: r, desc: desc, rows: s.rows}
	if s.bucket != nil {
		c.cursor = s.bucket.Cursor()
	}
	if c.cursor != nil {
		c.moveTo(c.seekStart())
		return c
	}
	bound := r.lo
	if desc {
		bound = r.hi
	}
	c.rowIndex = len(c.rows)
	if bound != nil || !desc {
		c.rowIndex = sort.Search(len(c.rows), func(i int) bool { return bytes.Compare(c.rows[i].key, bound) >= 0 })
	}
	if desc {
		c.rowIndex--
	}
	c.moveTo(c.currentRow())
	return c
}

func (c *rowCursor) seekStart() (k, v []byte) {
	if !c.desc {
		kv.StopAt(c.cursor, c.hi)
		return c.cursor.Seek(c.lo)
	}
	if c.hi != nil {
		return kv.SeekBefore(c.cursor, c.hi)
	}
	return c.cursor.Last()
}

func (c *rowCursor) currentRow() (k, v []byte) {
	if c.rowIndex < 0 || c.rowIndex >= len(c.rows) {
		return nil, nil
	}
	return c.rows[c.rowIndex].key, c.rows[c.rowIndex].value
}

func (c *rowCursor) next() {
	switch {
	case c.cursor != nil && c.desc:
		c.moveTo(c.cursor.Prev())
	case c.cursor != nil:
		c.moveTo(c.cursor.Next())
	case c.desc:
		c.rowIndex--
		c.moveTo(c.currentRow())
	default:
		c.rowIndex++
		c.moveTo(c.currentRow())
	}
}

// moveTo makes k the current key, or ends the iteration if k is out of range.
func (c *rowCursor) moveTo(k, v []byte) {
	if k == nil || !c.contains(k) {
		k, v = nil, nil
	}
	c.key, c.value = k, v
}
