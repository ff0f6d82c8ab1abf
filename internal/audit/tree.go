package audit

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"slices"

	"golang.org/x/mod/sumdb/tlog"
)

// A tree is the state needed to extend the Merkle tree: the roots of its complete subtrees (peaks),
// largest first.
type tree struct {
	size  int64
	peaks []tlog.Hash // one per set bit in size
}

// add appends a leaf. If visit is not nil, it is called for each subtree that the leaf completes.
func (t *tree) add(h tlog.Hash, visit func(level int, n int64, h tlog.Hash)) {
	level, n := 0, t.size
	for ; ; level, n = level+1, n>>1 {
		if visit != nil {
			visit(level, n, h)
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

// visitPeaks calls visit for each peak.
func (t *tree) visitPeaks(visit func(level int, n int64, h tlog.Hash)) {
	from := int64(0)
	for _, h := range t.peaks {
		level := bits.Len64(uint64(t.size-from)) - 1
		visit(level, from>>level, h)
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

// leafHash is tlog.RecordHash without the allocation. line must start with a zero byte.
func leafHash(line []byte) tlog.Hash { return sha256.Sum256(line) }

// valid reports whether the number of peaks matches the size.
func (t *tree) valid() bool { return t.size >= 0 && bits.OnesCount64(uint64(t.size)) == len(t.peaks) }

func (t *tree) clone() tree { return tree{t.size, slices.Clone(t.peaks)} }

// appendTo appends the size and the peaks.
func (t *tree) appendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(t.size))
	for _, h := range t.peaks {
		dst = append(dst, h[:]...)
	}
	return dst
}
