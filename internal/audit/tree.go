package audit

import (
	"crypto/sha256"
	"math/bits"
	"slices"

	"golang.org/x/mod/sumdb/tlog"
)

// A tree is what has to be known of the entries so far to go on hashing: the
// roots of the complete subtrees that they fall into, the widest first.
type tree struct {
	size  int64
	peaks []tlog.Hash // as many as size has bits set
}

// add appends a leaf. made, if it is not nil, is told of each complete subtree.
func (t *tree) add(h tlog.Hash, made func(level int, n int64, h tlog.Hash)) {
	level, n := 0, t.size
	for ; ; level, n = level+1, n>>1 {
		if made != nil {
			made(level, n, h)
		}
		if n&1 == 0 {
			break
		}
		h = tlog.NodeHash(t.peaks[len(t.peaks)-1], h)
		t.peaks = t.peaks[:len(t.peaks)-1]
	}
	t.peaks = append(t.peaks, h)
	t.size++
}

// each tells of the peaks.
func (t *tree) each(made func(level int, n int64, h tlog.Hash)) {
	from := int64(0)
	for _, h := range t.peaks {
		level := bits.Len64(uint64(t.size-from)) - 1
		made(level, from>>level, h)
		from += 1 << level
	}
}

func (t *tree) root() tlog.Hash {
	if len(t.peaks) == 0 {
		return sha256.Sum256(nil)
	}
	h := t.peaks[len(t.peaks)-1]
	for _, left := range slices.Backward(t.peaks[:len(t.peaks)-1]) {
		h = tlog.NodeHash(left, h)
	}
	return h
}

func (t *tree) head() Head { return Head{t.size, t.root()} }

// leafHash is tlog.RecordHash without allocating: line has a zero byte in front.
func leafHash(line []byte) tlog.Hash { return sha256.Sum256(line) }

// whole reports whether there are as many peaks as the size asks for.
func (t *tree) whole() bool { return t.size >= 0 && bits.OnesCount64(uint64(t.size)) == len(t.peaks) }
