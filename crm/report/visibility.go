package report

import (
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// Visibility records which rows of Tables a user may see, by entity and row. It lists only the entities to
// which the user has partial access. Within those, unmarked rows are hidden.
type Visibility map[crm.EntityID][]bool

// SetVisible records whether a record that was added with Put is visible.
func (ts *Tables) SetVisible(visibility Visibility, e crm.EntityID, id crm.RecordID, ok bool) {
	t := ts.tables[e]
	if row := t.rowOf(id); row != 0 {
		visibility[e] = extend(visibility[e], len(t.ids))
		visibility[e][row] = ok
	}
}

// A RowSet is a set of rows of one entity, at one bit per row. The zero value is empty.
type RowSet []uint64

// Set adds or removes a row. It ignores row 0, which means "no record".
func (s *RowSet) Set(row uint32, member bool) {
	switch word, bit := int(row/64), uint64(1)<<(row%64); {
	case member && row != 0:
		*s = extend(*s, word+1)
		(*s)[word] |= bit
	case word < len(*s):
		(*s)[word] &^= bit
	}
}

// Bytes returns the size of the set in bytes.
func (s RowSet) Bytes() int { return 8 * len(s) }

// RowOf returns the row of a record, which never changes, or 0 if it has none. Extend must have added the entity.
func (ts *Tables) RowOf(e crm.EntityID, id crm.RecordID) uint32 { return ts.tables[e].rowOf(id) }

// VisibleRows converts rows to an element of a Visibility, with one entry for each row of the entity.
func (ts *Tables) VisibleRows(e crm.EntityID, rows RowSet) []bool {
	visible := make([]bool, len(ts.tables[e].ids))
	for i, word := range rows {
		for ; word != 0; word &= word - 1 {
			visible[64*i+bits.TrailingZeros64(word)] = true
		}
	}
	return visible
}

// VisibleOnly returns a view of the Tables restricted to the visible records. The view belongs to one goroutine and
// is valid until the next Put or Delete. Building it takes a few nanoseconds per record.
func (ts *Tables) VisibleOnly(visibility Visibility) *Tables {
	out := *ts
	out.tables = make(map[crm.EntityID]*table, len(ts.tables))
	for e, t := range ts.tables {
		visible, limited := visibility[e]
		out.tables[e] = t.visibleOnly(visible, limited)
		out.tables[e].owner = &out
	}
	for _, t := range out.tables {
		for i, c := range t.columns {
			if c.kind == links {
				t.columns[i] = new(*c)
				t.columns[i].target = out.table(c.target.entity)
			}
		}
	}
	return &out
}

// visibleOnly returns a shallow copy of t. If limited is set, only the rows marked in visible are live.
func (t *table) visibleOnly(visible []bool, limited bool) *table {
	out := new(*t)
	out.columns, out.limited = slices.Clone(t.columns), limited
	if !limited {
		return out
	}
	out.rates = new(atomic.Pointer[money.Rates])
	out.live, out.liveCount = make([]bool, len(t.live)), 0
	for row, live := range t.live[:min(len(t.live), len(visible))] {
		if live && visible[row] {
			out.live[row] = true
			out.liveCount++
		}
	}
	return out
}
