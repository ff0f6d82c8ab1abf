package report

import (
	"hash/maphash"
	"slices"
	"sync/atomic"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/money"
)

// Tables holds the columns of a schema's entities. Create a new one when the schema changes.
type Tables struct {
	schema        *crm.Schema
	tables        map[crm.EntityID]*table // key 0 holds the targets of polymorphic links
	currencies    []string                // by code; code 0 is none
	currencyCodes map[string]uint16
}

// NewTables returns Tables without columns.
func NewTables(schema *crm.Schema) *Tables {
	return &Tables{schema: schema, tables: map[crm.EntityID]*table{}, currencies: []string{""}, currencyCodes: map[string]uint16{"": 0}}
}

// A table holds the columns of one entity. A record ID is assigned a row when the record or a link to it
// is first seen. It keeps that row even after deletion, so links never need updating. Row 0 means "no
// record".
//
// Invariant: rows that are not live, including row 0, are null in every column.
type table struct {
	entity    *crm.Entity
	owner     *Tables
	limited   bool           // in a view from VisibleOnly: hidden rows are not live, but keep their values
	needed    bool           // some report reads its records
	rows      hashIndex      // of ids
	ids       []crm.RecordID // by row
	live      []bool         // by row
	liveCount int
	columns   []*column
	added     int // index of the first column that the last Extend added
	sortKeys  *sortKeyCache

	rates *atomic.Pointer[money.Rates] // cache for the exchange rate table; nil until a report needs it
}

func (ts *Tables) table(e *crm.Entity) *table {
	var id crm.EntityID
	if e != nil {
		id = e.ID
	}
	t := ts.tables[id]
	if t == nil {
		t = &table{entity: e, owner: ts, rates: new(atomic.Pointer[money.Rates]),
			ids: make([]crm.RecordID, 1), live: make([]bool, 1), sortKeys: new(sortKeyCache)}
		ts.tables[id] = t
	}
	return t
}

// Extend adds the needed columns that are missing. It returns the entities that got new columns. The
// caller must pass all of their live records to Fill or Put, including those passed earlier. Until then, reports
// on those entities are wrong.
func (ts *Tables) Extend(needs []Need) []*crm.Entity {
	var entitiesToLoad []*crm.Entity
	for _, t := range ts.tables {
		t.added = len(t.columns)
	}
	for _, n := range needs {
		t := ts.table(n.Entity)
		known := t.needed && (n.Field == nil || t.column(n.Field, n.Part) != nil)
		if known {
			continue
		}
		t.needed = true
		if n.Field != nil {
			t.columns = append(t.columns, ts.newColumn(t, n.Field, n.Part))
		}
		if !slices.Contains(entitiesToLoad, n.Entity) {
			entitiesToLoad = append(entitiesToLoad, n.Entity)
		}
	}
	return entitiesToLoad
}

// Reserve makes room for the given number of records of an entity that Extend returned, which speeds up their load.
func (ts *Tables) Reserve(entity crm.EntityID, records int) {
	t := ts.tables[entity]
	more := max(0, records+1-len(t.ids))
	t.rows.reserve(records)
	t.ids, t.live = slices.Grow(t.ids, more), slices.Grow(t.live, more)
	for _, c := range t.columns {
		c.reserve(more)
	}
}

// Put inserts or replaces a live record; get returns its fields, as
// [crm.Record.Value] does. Records of entities that no report reads are
// ignored.
func (ts *Tables) Put(entity crm.EntityID, id crm.RecordID, get func(crm.FieldID) crm.Value) {
	t := ts.tables[entity]
	if t == nil || !t.needed {
		return
	}
	row := t.row(id)
	t.sortKeys.invalidate(row)
	t.set(row, t.columns, get)
}

// Fill is like Put for a record that has not changed since an earlier call, if any. It sets only the columns that the
// last Extend added, which must have returned the entity.
func (ts *Tables) Fill(entity crm.EntityID, id crm.RecordID, get func(crm.FieldID) crm.Value) {
	t := ts.tables[entity]
	t.set(t.row(id), t.columns[t.added:], get)
}

// set makes the row live, and sets its values in the columns.
func (t *table) set(row uint32, columns []*column, get func(crm.FieldID) crm.Value) {
	t.invalidateRates()
	if !t.live[row] {
		t.live[row] = true
		t.liveCount++
	}
	for _, c := range columns {
		c.set(row, c.path.PartOf(get(c.path.Field.ID)))
	}
}

// Delete removes a record that was deleted or is no longer stored on this node. Unknown records are
// ignored.
func (ts *Tables) Delete(entity crm.EntityID, id crm.RecordID) {
	t := ts.tables[entity]
	if t == nil {
		return
	}
	row := t.rowOf(id)
	if !t.live[row] {
		return
	}
	t.invalidateRates()
	t.sortKeys.invalidate(row)
	t.live[row] = false
	t.liveCount--
	for _, c := range t.columns {
		c.set(row, crm.Value{})
	}
}

func (t *table) invalidateRates() {
	if t.rates.Load() != nil {
		t.rates.Store(nil)
	}
}

// Bytes estimates the memory held, in bytes. Its cost does not depend on the number of records.
func (ts *Tables) Bytes() int {
	n := 0
	for _, t := range ts.tables {
		n += t.rows.bytes() + 17*len(t.ids) + t.sortKeys.bytes()
		for _, c := range t.columns {
			n += c.bytes()
		}
	}
	return n
}

func hashID(id crm.RecordID) uint32 { return uint32(maphash.Bytes(hashSeed, id[:])) }

// rowOf returns the row for id, or 0 if it has none.
func (t *table) rowOf(id crm.RecordID) uint32 {
	return t.rows.find(hashID(id), func(row uint32) bool { return t.ids[row] == id })
}

// row returns the row for id, assigning one if necessary.
func (t *table) row(id crm.RecordID) uint32 {
	row := t.rowOf(id)
	if row == 0 {
		row = uint32(len(t.ids))
		t.rows.add(hashID(id), row)
		t.ids = append(t.ids, id)
		t.live = append(t.live, false)
		for _, c := range t.columns {
			c.grow(len(t.ids))
		}
	}
	return row
}

// column returns the column of the field or part, or nil.
func (t *table) column(f *crm.Field, part string) *column {
	for _, c := range t.columns {
		if c.path.Field.ID == f.ID && c.path.Part == part {
			return c
		}
	}
	return nil
}
