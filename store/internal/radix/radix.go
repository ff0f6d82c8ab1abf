// Package radix sorts keys that lie in one byte array, without moving them.
package radix

import (
	"encoding/binary"
	"slices"
)

// A Span locates an element and its key in a byte array.
type Span struct{ Start, KeyStart, KeyEnd uint32 }

// Key returns the key, which aliases data.
func (s Span) Key(data []byte) []byte { return data[s.KeyStart:s.KeyEnd] }

// A sort entry has a digit above the position of its span. The digit is digitSize bytes of the key, padded with
// zeros, and then the number of bytes that were left, or digitSize+1 if there were more.
const (
	digitSize    = 4
	positionBits = 64 - 8*(digitSize+1)
)

// MaxKeys is the number of keys that one call of [Sort] can sort.
const MaxKeys = 1 << positionBits

// Position returns the index of the span that an entry from [Sort] refers to.
func Position(entry uint64) int { return int(entry & (MaxKeys - 1)) }

// Sort returns a sort entry for each of at most MaxKeys spans, in key order. It is a stable radix sort,
// most significant digit first (Knuth, The Art of Computer Programming, section 5.2.5). Comparing whole keys is
// several times slower, because they have long common prefixes.
func Sort(data []byte, spans []Span) []uint64 {
	entries := make([]uint64, 2*len(spans))
	for i := range spans {
		entries[i] = uint64(i)
	}
	s := keySorter{data, spans, entries[len(spans):]}
	s.sort(entries[:len(spans)], 0)
	return entries[:len(spans)]
}

type keySorter struct {
	data  []byte
	spans []Span
	spare []uint64
}

// sort sorts entries whose keys agree in their first depth bytes.
func (s *keySorter) sort(entries []uint64, depth int) {
	for i, e := range entries {
		rest := s.spans[Position(e)].Key(s.data)[depth:]
		var digit uint32
		if len(rest) >= digitSize {
			digit = binary.BigEndian.Uint32(rest)
		} else {
			var padded [digitSize]byte
			copy(padded[:], rest)
			digit = binary.BigEndian.Uint32(padded[:])
		}
		entries[i] = (uint64(digit)<<8|uint64(min(len(rest), digitSize+1)))<<positionBits | uint64(Position(e))
	}
	sortByDigit(entries, s.spare[:len(entries)])
	for len(entries) > 0 {
		n := 1
		for n < len(entries) && entries[n]>>positionBits == entries[0]>>positionBits {
			n++
		}
		if n > 1 && byte(entries[0]>>positionBits) > digitSize {
			s.sort(entries[:n], depth+digitSize)
		}
		entries = entries[n:]
	}
}

// sortByDigit sorts entries that are in order of position, with a counting sort for each byte in which their
// digits differ. spare must have the same length.
func sortByDigit(entries, spare []uint64) {
	if len(entries) < 128 {
		slices.Sort(entries)
		return
	}
	var differences uint64
	for _, e := range entries {
		differences |= e ^ entries[0]
	}
	for shift := uint(positionBits); shift < 64; shift += 8 {
		if byte(differences>>shift) == 0 {
			continue
		}
		var next [256]int32
		for _, e := range entries {
			next[byte(e>>shift)]++
		}
		total := int32(0)
		for i, n := range next {
			next[i], total = total, total+n
		}
		for _, e := range entries {
			spare[next[byte(e>>shift)]] = e
			next[byte(e>>shift)]++
		}
		copy(entries, spare)
	}
}
