package kv

import (
	"bytes"

	"github.com/tidwall/btree"
)

// A bufferCursor iterates over buffered writes on top of the older contents of a bucket.
type bufferCursor struct {
	upper      btree.IterG[treeItem]
	upperValid bool
	lower      Cursor
	lowerItem  Item // its key is nil at the end
	desc       bool
	key        []byte // the current key
	end        []byte // see StopAt
}

func newBufferCursor(writes *itemTree, lower Cursor) *bufferCursor {
	c := &bufferCursor{lower: lower}
	c.upper.Init(btreeOf(writes), false)
	return c
}

func (c *bufferCursor) First() (k, v []byte) { return c.Seek(nil) }

func (c *bufferCursor) Seek(key []byte) (k, v []byte) {
	c.desc, c.upperValid = false, c.upper.Seek(treeKey(key))
	c.lowerItem.Key, c.lowerItem.Value = c.lower.Seek(key)
	return c.settle()
}

func (c *bufferCursor) Last() (k, v []byte) {
	c.desc, c.upperValid = true, c.upper.Last()
	c.lowerItem.Key, c.lowerItem.Value = c.lower.Last()
	return c.settle()
}

// seekBefore moves to the last key < key.
func (c *bufferCursor) seekBefore(key []byte) (k, v []byte) {
	if c.desc = true; c.upper.Seek(treeKey(key)) {
		c.upperValid = c.upper.Prev()
	} else {
		c.upperValid = c.upper.Last()
	}
	c.lowerItem.Key, c.lowerItem.Value = SeekBefore(c.lower, key)
	return c.settle()
}

func (c *bufferCursor) Next() (k, v []byte) {
	if c.desc && c.key != nil {
		c.Seek(c.key)
	}
	c.skip()
	return c.settle()
}

func (c *bufferCursor) Prev() (k, v []byte) {
	if !c.desc && c.key != nil {
		return c.seekBefore(c.key)
	}
	c.skip()
	return c.settle()
}

// settle makes the nearest key that is not deleted the current one.
func (c *bufferCursor) settle() (k, v []byte) {
	for c.upperValid {
		it := c.upper.Item().item()
		if order := bytes.Compare(c.lowerItem.Key, it.Key); c.lowerItem.Key != nil && order != 0 && order > 0 == c.desc {
			break
		}
		if c.key = it.Key; it.Value != nil {
			return it.Key, it.Value
		}
		if c.end != nil && bytes.Compare(it.Key, c.end) >= 0 {
			return nil, nil
		}
		c.skip()
	}
	c.key = c.lowerItem.Key
	return c.lowerItem.Key, c.lowerItem.Value
}

// skip moves both sides past the current key.
func (c *bufferCursor) skip() {
	if c.upperValid && bytes.Equal(c.upper.Item().key, c.key) {
		c.upperValid = c.desc && c.upper.Prev() || !c.desc && c.upper.Next()
	}
	switch {
	case c.lowerItem.Key == nil || !bytes.Equal(c.lowerItem.Key, c.key):
	case c.desc:
		c.lowerItem.Key, c.lowerItem.Value = c.lower.Prev()
	default:
		c.lowerItem.Key, c.lowerItem.Value = c.lower.Next()
	}
}

// StopAt tells c that it will only move forward, and that keys from end on are not needed. A seek in an empty range then
// does not step over all the buffered deletions that follow it. A nil end means no limit.
func StopAt(c Cursor, end []byte) {
	if b, ok := c.(*bufferCursor); ok {
		b.end = end
		StopAt(b.lower, end)
	}
}

// SeekBefore moves c to the last key < key.
func SeekBefore(c Cursor, key []byte) (k, v []byte) {
	if k, _ := c.Seek(key); k != nil {
		return c.Prev()
	}
	return c.Last()
}

// An emptyCursor is the cursor of a bucket that bbolt does not have.
type emptyCursor struct{}

func (emptyCursor) First() (k, v []byte)      { return nil, nil }
func (emptyCursor) Last() (k, v []byte)       { return nil, nil }
func (emptyCursor) Seek([]byte) (k, v []byte) { return nil, nil }
func (emptyCursor) Next() (k, v []byte)       { return nil, nil }
func (emptyCursor) Prev() (k, v []byte)       { return nil, nil }
