package store

import (
	"bytes"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A null is the lowest key in an index, and the highest in the sort key of a list.
const (
	nullIndexKey = 0x00
	nullSortKey  = 0xff
)

// A nullsLastScan moves a rowCursor up through a range of an index, but visits the nulls of each field after its
// other values. A descending scan has that order anyway. Each run of nulls costs three seeks, whatever its length.
type nullsLastScan struct {
	source  rowSource
	current scanPart
	pending []scanPart // a stack
}

// A scanPart is a range of index keys whose first prefixLen bytes are the same whole fields.
type scanPart struct {
	keyRange
	prefixLen int
}

// push schedules the keys that are in both rng and limit before all pending parts.
func (s *nullsLastScan) push(rng, limit keyRange, prefixLen int) {
	s.pending = append(s.pending, scanPart{rng.from(limit.lo).below(limit.hi), prefixLen})
}

// pushField schedules the keys in limit that begin with prefix: first those from lo on, then those in which the
// next field is null.
func (s *nullsLastScan) pushField(prefix, lo []byte, limit keyRange) {
	s.push(prefixRange(append(slices.Clip(prefix), nullIndexKey)), limit, len(prefix)+1)
	s.push(keyRange{lo, prefixEnd(prefix)}, limit, len(prefix))
}

// start returns a cursor at the first row of all, or at the row that follows the sort key after if that is not nil.
func (s *nullsLastScan) start(all scanPart, after []byte) *rowCursor {
	s.current = all
	if after != nil {
		key := slices.Clone(all.lo[:all.prefixLen])
		for len(after) > idSize {
			prefix, n := key, 1
			if after[0] == nullSortKey {
				key = append(key, nullIndexKey)
			} else {
				n = crm.KeyLen(after[:len(after)-idSize])
				key = append(key, after[:n]...)
				s.pushField(prefix, prefixEnd(key), all.keyRange)
			}
			after = after[n:]
		}
		ties := rangeAfter(all.below(prefixEnd(key)), slices.Concat(key, after), false)
		s.current = scanPart{ties, len(key)}
	}
	return s.reposition(newRowCursor(s.source, s.current.keyRange, false))
}

// reposition takes a cursor that has just moved in index order, and returns one at the next row in list order. The
// key of that cursor has nullSortKey for each null, so that a merge can compare it.
func (s *nullsLastScan) reposition(c *rowCursor) *rowCursor {
	for {
		if c.key != nil {
			at := nextNull(c.key, s.current.prefixLen)
			if at < 0 {
				c.key = withNullSortKeys(c.key)
				return c
			}
			s.postponeNulls(bytes.Clone(c.key[:at]))
		}
		last := len(s.pending) - 1
		if last < 0 {
			return c
		}
		s.current, s.pending = s.pending[last], s.pending[:last]
		c = newRowCursor(s.source, s.current.keyRange, false)
	}
}

// postponeNulls schedules the rest of the current part, which begins with keys that have a null after prefix.
func (s *nullsLastScan) postponeNulls(prefix []byte) {
	if len(prefix) > s.current.prefixLen {
		s.push(keyRange{lo: prefixEnd(prefix)}, s.current.keyRange, s.current.prefixLen)
	}
	s.pushField(prefix, append(slices.Clip(prefix), nullIndexKey+1), s.current.keyRange)
}

// nextNull returns the offset of the first null in the key of an index row, from the field at offset at on, or -1.
func nextNull(key []byte, at int) int {
	for end := len(key) - idSize; at < end; at += crm.KeyLen(key[at:end]) {
		if key[at] == nullIndexKey {
			return at
		}
	}
	return -1
}

// withNullSortKeys returns the key of an index row with nullSortKey for each null. It does not modify key.
func withNullSortKeys(key []byte) []byte {
	for at := nextNull(key, 0); at >= 0; at = nextNull(key, at+1) {
		key = bytes.Clone(key)
		key[at] = nullSortKey
	}
	return key
}
