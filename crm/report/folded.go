package report

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/crm"
)

// foldedTexts caches [crm.FoldText] of the entries of a column's dictionary. The first filter that needs it fills it.
type foldedTexts struct {
	mu        sync.Mutex      // guards updates, because filters run concurrently
	all       strings.Builder // each text is followed by 0, which folding never yields
	starts    []int           // by code: its offset in all; the last element is the length of all
	frequency [256]int        // of each byte in all
}

// update adds the new entries of c's dictionary. f then does not change until the column does.
func (f *foldedTexts) update(c *column) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.starts == nil {
		f.starts = make([]int, 1, len(c.dict)+1)
		f.all.Grow(c.textBytes + len(c.dict))
	}
	for _, v := range c.dict[len(f.starts)-1:] {
		text := crm.FoldText(v.Str())
		for i := range len(text) {
			f.frequency[text[i]]++
		}
		f.all.WriteString(text)
		f.all.WriteByte(0)
		f.starts = append(f.starts, f.all.Len())
	}
}

func (f *foldedTexts) at(code uint32) string {
	return f.all.String()[f.starts[code] : f.starts[code+1]-1]
}

// candidates yields the codes of the texts that may contain part, which must not be empty. One search of all texts
// for its two rarest bytes is much faster than a search of each.
func (f *foldedTexts) candidates(part string) iter.Seq[uint32] {
	first := f.rarest(part, -1)
	second := f.rarest(part, first)
	span := part[min(first, second) : max(first, second)+1]
	return func(yield func(uint32) bool) {
		for code := 0; ; code++ {
			i := indexEnds(f.all.String()[f.starts[code]:], span)
			if i < 0 {
				return
			}
			for at := f.starts[code] + i; f.starts[code+1] <= at; {
				code++
			}
			if !yield(uint32(code)) {
				return
			}
		}
	}
}

// rarest returns the position of the rarest byte of part. It skips the position except, unless part has one byte.
func (f *foldedTexts) rarest(part string, except int) (best int) {
	for i := range len(part) {
		if best == except || i != except && f.frequency[part[i]] < f.frequency[part[best]] {
			best = i
		}
	}
	return best
}

// indexEnds returns the first position in s at which the first and the last byte of span match, or -1. It tests eight
// positions at once, as in Muła, "SIMD-friendly algorithms for substring searching" (2016).
func indexEnds(s, span string) int {
	const lowBits, highBits = 0x0101010101010101, 0x8080808080808080
	last := len(span) - 1
	tails := s[min(last, len(s)):]
	head, tail, i := lowBits*uint64(span[0]), lowBits*uint64(span[last]), 0
	for ; i+8 <= len(tails); i += 8 {
		differs := (wordAt(s, i) ^ head) | (wordAt(tails, i) ^ tail)
		if zeros := (differs - lowBits) &^ differs & highBits; zeros != 0 {
			return i + bits.TrailingZeros64(zeros)/8
		}
	}
	for ; i < len(tails); i++ {
		if s[i] == span[0] && tails[i] == span[last] {
			return i
		}
	}
	return -1
}

func wordAt(s string, i int) uint64 { return binary.LittleEndian.Uint64([]byte(s[i : i+8])) }

func (f *foldedTexts) bytes() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.all.Cap() + 8*cap(f.starts)
}
