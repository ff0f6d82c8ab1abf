package lossyfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

const (
	pageSize   = 4096
	sectorSize = 512
)

type page = [pageSize]byte

// zeroPage represents pages that are allocated but were never written. It must not be modified.
var zeroPage = new(page)

// A content holds two versions of a file's data: the one that processes see, and the durable one on disk.
// They share pages, with copy on write. A missing page is a hole, which reads as zeros and is not
// allocated.
type content struct {
	size  int64
	pages map[int64]*page
	disk  struct {
		size  int64
		pages map[int64]*page
	}
	dirty   map[int64]uint8 // per page, a bitmap of the sectors that are not synced
	minSize int64           // the smallest size since the last sync
}

func newContent() *content {
	c := &content{pages: map[int64]*page{}, dirty: map[int64]uint8{}}
	c.disk.pages = map[int64]*page{}
	return c
}

// readAt fills p from off, up to the end of the file.
func (c *content) readAt(p []byte, off int64) int {
	if off >= c.size {
		return 0
	}
	p = p[:min(int64(len(p)), c.size-off)]
	for rest := p; len(rest) > 0; {
		var n int
		if existing := c.pages[off/pageSize]; existing != nil {
			n = copy(rest, existing[off%pageSize:])
		} else {
			n = min(len(rest), int(pageSize-off%pageSize))
			clear(rest[:n])
		}
		rest, off = rest[n:], off+int64(n)
	}
	return len(p)
}

// writeAt writes p at off and returns the number of bytes written. It stops early if allocPage returns
// false.
func (c *content) writeAt(p []byte, off int64, allocPage func() bool) int {
	written := 0
	for written < len(p) {
		pos := off + int64(written)
		dst := c.writablePage(pos/pageSize, allocPage)
		if dst == nil {
			break
		}
		n := copy(dst[pos%pageSize:], p[written:])
		c.markDirty(pos, n)
		written += n
	}
	if written > 0 {
		c.size = max(c.size, off+int64(written))
	}
	return written
}

// writablePage returns page n, allocating or copying it if necessary. It returns nil if allocation fails.
func (c *content) writablePage(n int64, allocPage func() bool) *page {
	existing := c.pages[n]
	if existing == nil && !allocPage() {
		return nil
	}
	if existing == nil || existing == zeroPage || existing == c.disk.pages[n] {
		writable := new(page)
		if existing != nil {
			*writable = *existing
		}
		c.pages[n] = writable
	}
	return c.pages[n]
}

// markDirty marks the sectors that cover n bytes at off as dirty. The range must be within one page.
func (c *content) markDirty(off int64, n int) {
	for s := off % pageSize / sectorSize; s*sectorSize < off%pageSize+int64(n); s++ {
		c.dirty[off/pageSize] |= 1 << s
	}
}

// allocate reserves n bytes at off, and reports whether there was enough space.
func (c *content) allocate(off, n int64, allocPage func() bool) bool {
	for i := off / pageSize; i*pageSize < off+n; i++ {
		if c.pages[i] == nil {
			if !allocPage() {
				return false
			}
			c.pages[i] = zeroPage
			c.dirty[i] = 0xff
		}
	}
	c.size = max(c.size, off+n)
	return true
}

// truncate sets the size. Data beyond it is discarded, and reads as zeros if the file grows again.
func (c *content) truncate(size int64) {
	if size < c.size {
		for n := range c.pages {
			if n*pageSize >= size {
				delete(c.pages, n)
				c.dirty[n] = 0xff
			}
		}
		c.zeroTail(size)
		c.minSize = min(c.minSize, size)
	}
	c.size = size
}

// zeroTail zeros the part of the last page that is beyond size.
func (c *content) zeroTail(size int64) {
	if size%pageSize == 0 || c.pages[size/pageSize] == nil {
		return
	}
	last := c.writablePage(size/pageSize, func() bool { return true })
	clear(last[size%pageSize:])
	c.markDirty(size, int(pageSize-size%pageSize))
}

// sync makes the current contents durable.
func (c *content) sync() {
	for n := range c.dirty {
		if existing := c.pages[n]; existing != nil {
			c.disk.pages[n] = existing
		} else {
			delete(c.disk.pages, n)
		}
	}
	c.disk.size = c.size
	c.markClean()
}

// markClean clears the dirty state. A failed fsync calls it without making the data durable, so later
// fsyncs skip those pages.
func (c *content) markClean() {
	clear(c.dirty)
	c.minSize = c.disk.size
}

// afterCut returns the file as it is after a power cut: the durable contents and, if tear is not nil, a
// random part of the unsynced writes.
func (c *content) afterCut(tear *rand.Rand) *content {
	survivor := newContent()
	survivor.pages, survivor.disk = maps.Clone(c.disk.pages), c.disk
	survivor.size, survivor.minSize = c.disk.size, c.disk.size
	if tear != nil {
		c.tear(survivor, tear)
	}
	survivor.zeroTail(survivor.size)
	survivor.disk.pages, survivor.disk.size = maps.Clone(survivor.pages), survivor.size
	survivor.markClean()
	return survivor
}

// tear applies a random part of the unsynced writes to survivor.
func (c *content) tear(survivor *content, r *rand.Rand) {
	overwriteEnd := min(c.minSize, c.disk.size) // below this offset the file was only overwritten
	end := overwriteEnd
	truncated := c.minSize < c.disk.size
	if !truncated || r.IntN(2) == 0 {
		end = overwriteEnd + survivingGrowth(c.size-overwriteEnd, r)
		if truncated {
			survivor.truncate(overwriteEnd)
		}
	}
	for _, pos := range c.dirtySectors() {
		if pos >= end {
			break
		}
		if appended := end > overwriteEnd && pos+sectorSize > overwriteEnd; appended || r.IntN(2) == 0 {
			c.copySector(survivor, pos, min(sectorSize, end-pos))
		}
	}
	survivor.size = max(survivor.size, end)
}

// dirtySectors returns the offsets of the unsynced sectors in ascending order.
func (c *content) dirtySectors() (offsets []int64) {
	for _, n := range slices.Sorted(maps.Keys(c.dirty)) {
		for s := range int64(pageSize / sectorSize) {
			if c.dirty[n]&(1<<s) != 0 {
				offsets = append(offsets, n*pageSize+s*sectorSize)
			}
		}
	}
	return offsets
}

// survivingGrowth randomly chooses how many of n appended bytes survive: none, all, or a whole number of
// sectors.
func survivingGrowth(n int64, r *rand.Rand) int64 {
	if n <= 0 {
		return 0
	}
	switch r.IntN(3) {
	case 0:
		return 0
	case 1:
		return n
	}
	return min(n, (1+r.Int64N((n+sectorSize-1)/sectorSize))*sectorSize)
}

// copySector copies n bytes of a sector to survivor.
func (c *content) copySector(survivor *content, pos, n int64) {
	b := make([]byte, n)
	if existing := c.pages[pos/pageSize]; existing != nil {
		copy(b, existing[pos%pageSize:])
	}
	dst := survivor.writablePage(pos/pageSize, func() bool { return true })
	copy(dst[pos%pageSize:], b)
}

// flip inverts a bit in both the visible and the durable contents. It returns false if off is outside the
// file.
func (c *content) flip(off int64, bit uint) bool {
	if off < 0 || off >= c.size {
		return false
	}
	n := off / pageSize
	shared := c.pages[n] == c.disk.pages[n]
	dirtySectors := c.dirty[n]
	writable := c.writablePage(n, func() bool { return true })
	writable[off%pageSize] ^= 1 << bit
	switch disk := c.disk.pages[n]; {
	case shared:
		c.disk.pages[n] = writable
	case disk != nil && off < c.disk.size:
		copied := *disk
		copied[off%pageSize] ^= 1 << bit
		c.disk.pages[n] = &copied
	}
	c.dirty[n] = dirtySectors
	return true
}
