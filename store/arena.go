package store

import "bytes"

// An arena allocates many small byte slices from larger chunks. The slices may outlive the arena.
type arena struct {
	free []byte // its capacity is the unused part of the current chunk
	size int    // size of the current chunk
}

const (
	minChunk       = 1 << 10
	maxChunk       = 64 << 10
	minBufferBytes = 256 // room for most keys
)

// buffer returns an empty slice to append to and then pass to keep.
func (a *arena) buffer() []byte {
	if cap(a.free) < minBufferBytes {
		a.size = min(max(2*a.size, minChunk), maxChunk)
		a.free = make([]byte, 0, a.size)
	}
	return a.free
}

// keep marks the bytes of b as used and returns b. b must be the result of appending to the slice from
// buffer, and must not be modified afterward.
func (a *arena) keep(b []byte) []byte {
	if len(b) <= cap(a.free) {
		a.free = a.free[len(b):len(b)]
	}
	return b[:len(b):len(b)]
}

// clone returns a copy of b.
func (a *arena) clone(b []byte) []byte {
	if len(b) > maxChunk/8 {
		return bytes.Clone(b)
	}
	if len(b) > cap(a.buffer()) {
		a.free, a.size = make([]byte, 0, maxChunk), maxChunk
	}
	return a.keep(append(a.free, b...))
}
