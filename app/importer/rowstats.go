package importer

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// maxKeyedRows is the number of rows among which the analysis finds repeated keys, with 16 bytes for each.
const maxKeyedRows = 2 << 20

// rowStats is what the analysis finds out about the rows that no rule skips.
type rowStats struct {
	mapping *mapping
	filled  []int // by column: the rows in which it has a value
	// repeats has the lines whose key is also in another row. It is true if a later row has the same key, modification
	// time and filled optional columns, and therefore replaces all values.
	repeats map[int]bool

	seed maphash.Seed
	rows []keyedRow // until finish
}

type keyedRow struct {
	key         uint64 // a hash
	shape, line uint32 // shape hashes the modification time and which optional columns are filled
}

func newRowStats(m *mapping) *rowStats {
	return &rowStats{mapping: m, filled: make([]int, len(m.header)), repeats: map[int]bool{}, seed: maphash.MakeSeed()}
}

func (s *rowStats) add(row fileRow) {
	m := s.mapping
	if row.err != nil || row.malformed != "" || m.skipPattern(row) != "" {
		return
	}
	for i := range s.filled {
		if m.cell(row, i) != "" {
			s.filled[i]++
		}
	}
	if m.key == nil || len(s.rows) == maxKeyedRows {
		return
	}
	key, shape := strings.Join(m.keyCells(row), "\x00"), uint64(0)
	for i, t := range m.targets {
		switch {
		case t.field == m.key:
			key = m.textFor(row, t)
		case t.field.ID == crm.FieldUpdatedAt:
			shape += maphash.String(s.seed, m.textFor(row, t))
		case (t.optional || t.field.Policy == crm.Strictest) && m.textFor(row, t) != "":
			shape += maphash.Comparable(s.seed, i)
		}
	}
	if key != "" {
		s.rows = append(s.rows, keyedRow{maphash.String(s.seed, m.key.EqualityText(key)), uint32(shape), uint32(row.line)})
	}
}

// finish sets s.repeats.
func (s *rowStats) finish() {
	slices.SortFunc(s.rows, func(a, b keyedRow) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return cmp.Or(cmp.Compare(a.shape, b.shape), cmp.Compare(a.line, b.line))
	})
	for i := 1; i < len(s.rows); i++ {
		if a, b := s.rows[i-1], s.rows[i]; a.key == b.key {
			s.repeats[int(a.line)], s.repeats[int(b.line)] = a.shape == b.shape, false
		}
	}
	s.rows = nil
}
