package report

import (
	"iter"
	"math/bits"
)

// blockSize is the number of rows processed at once. It is small enough for intermediate results to stay
// in the fastest CPU cache.
//
// A block is a list of at most blockSize row numbers in ascending order, a selection vector as in Boncz,
// Zukowski and Nes, "MonetDB/X100: Hyper-Pipelining Query Execution" (2005). Filters shorten the list in
// place, so later steps cost nothing for the rows that failed.
const blockSize = 1024

// allRows returns the rows from start up to but not including end, in blocks. A block is valid until the
// next one, and the caller may modify it.
func allRows(start, end int) iter.Seq[[]uint32] {
	return func(yield func([]uint32) bool) {
		buf := make([]uint32, blockSize)
		for from := start; from < end; from += blockSize {
			rows := buf[:min(blockSize, end-from)]
			fillAscending(rows, uint32(from))
			if !yield(rows) {
				return
			}
		}
	}
}

func fillAscending(rows []uint32, first uint32) {
	for ; len(rows) >= 4; rows, first = rows[4:], first+4 { // unrolled, because every scan starts here
		rows[0], rows[1], rows[2], rows[3] = first, first+1, first+2, first+3
	}
	for i := range rows {
		rows[i] = first + uint32(i)
	}
}

// A rowRange is the rows from start up to but not including end. The zero value is empty.
type rowRange struct{ start, end uint32 }

// include extends the range to contain row.
func (s *rowRange) include(row uint32) {
	if s.end == 0 {
		s.start = row
	}
	s.start, s.end = min(s.start, row), max(s.end, row+1)
}

// A rowSet is a bitmap of rows.
type rowSet []uint64

// newRowSet returns an empty set for a table of n rows.
func newRowSet(n int) rowSet { return make(rowSet, (n+63)/64) }

func (s rowSet) add(rows rowRange) {
	for row := rows.start; row < rows.end; row++ {
		s[row/64] |= 1 << (row % 64)
	}
}

// blocks returns the rows of the set, like allRows.
func (s rowSet) blocks() iter.Seq[[]uint32] {
	return func(yield func([]uint32) bool) {
		rows := make([]uint32, 0, blockSize)
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				rows = append(rows, uint32(i*64+bits.TrailingZeros64(word)))
			}
			if len(rows) > blockSize-64 || i == len(s)-1 && len(rows) > 0 {
				if !yield(rows) {
					return
				}
				rows = rows[:0]
			}
		}
	}
}
