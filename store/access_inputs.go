package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
)

// accessInputs holds in memory the few values of each record that read access depends on (see [access.InputsOf]), and
// when they last changed. It has the live records of the entities passed to load, and all records that their inputs link
// to, even deleted and missing ones. Its methods take an unrestricted Reader. After an error it must be discarded.
type accessInputs struct {
	state     readerState
	clock     int // counts the changes of inputs
	tables    map[crm.EntityID]*inputTable
	texts     []crm.Value // by code; code 0 is null
	textCodes map[string]uint32
}

// An inputTable holds the inputs of one entity. Row 0 means "no record".
type inputTable struct {
	entity   crm.EntityID
	complete bool // it has every live record
	changed  int  // the greatest value of changed in rows
	index    map[crm.RecordID]uint32
	rows     []inputRow
	columns  []*inputColumn
}

type inputRow struct {
	id           crm.RecordID
	changed      int // the clock when its inputs, or those of a record that they lead to, last changed
	territory    crm.TerritoryID
	reportRow    uint32 // its row in report.Tables; 0 if not looked up yet
	exists, live bool
}

type inputColumn struct {
	field  crm.FieldID
	target *inputTable // nil for text
	codes  []uint32    // by row: a row of target, or an index of accessInputs.texts
}

// inputRowBytes is the approximate size of a row with its codes and its index entry.
const inputRowBytes = 90

func newAccessInputs(state readerState) *accessInputs {
	return &accessInputs{state: state, tables: map[crm.EntityID]*inputTable{}, texts: []crm.Value{{}}, textCodes: map[string]uint32{"": 0}}
}

func (in *accessInputs) bytes() (n int) {
	for _, t := range in.tables {
		n += len(t.rows) * inputRowBytes
	}
	return n
}

func (in *accessInputs) table(schema *crm.Schema, e *crm.Entity) *inputTable {
	if t := in.tables[e.ID]; t != nil {
		return t
	}
	t := &inputTable{entity: e.ID, index: map[crm.RecordID]uint32{}, rows: make([]inputRow, 1)}
	in.tables[e.ID] = t
	for _, input := range access.InputsOf(schema, e) {
		c := &inputColumn{field: input.Field, codes: make([]uint32, 1)}
		if input.Target != nil {
			c.target = in.table(schema, input.Target)
		}
		t.columns = append(t.columns, c)
	}
	return t
}

func (t *inputTable) addRow(id crm.RecordID) uint32 {
	row := uint32(len(t.rows))
	t.index[id], t.rows = row, append(t.rows, inputRow{id: id})
	for _, c := range t.columns {
		c.codes = append(c.codes, 0)
	}
	return row
}

// load returns the table of e with all live records. Only the first call for an entity reads them.
func (in *accessInputs) load(ctx context.Context, rd *Reader, e crm.EntityID) (*inputTable, error) {
	t := in.table(rd.Schema(), rd.Schema().EntityByID(e))
	if t.complete {
		return t, nil
	}
	t.complete = true
	var raw crm.Raw
	return t, rd.forEachRawRecord(ctx, e, &raw, func(id crm.RecordID) error {
		if t.index[id] != 0 {
			return nil
		}
		if len(t.rows)%recordsPerRelease == 0 {
			rd.base.kv.ReleaseMappedPages()
		}
		return in.set(rd, t, t.addRow(id), inputRow{territory: raw.Territory(), exists: true, live: true}, raw.Peek)
	})
}

// update rereads the changed records.
func (in *accessInputs) update(rd *Reader, changes []change) error {
	since, mayHaveDependents := in.clock, false
	done := map[RecordKey]bool{}
	for _, c := range changes {
		t := in.tables[c.key.Entity]
		if t == nil || done[c.key] {
			continue
		}
		done[c.key] = true
		var err error
		if row := t.index[c.key.ID]; row != 0 {
			err = in.read(rd, t, row)
			mayHaveDependents = mayHaveDependents || t.rows[row].changed > since
		} else if t.complete {
			err = in.read(rd, t, t.addRow(c.key.ID))
		}
		if err != nil {
			return err
		}
	}
	for mayHaveDependents {
		mayHaveDependents = in.markDependents(since)
	}
	return nil
}

// markDependents marks the rows that link to a row that changed after since, and reports whether any was unmarked.
func (in *accessInputs) markDependents(since int) (found bool) {
	for _, t := range in.tables {
		for _, c := range t.columns {
			if c.target == nil || c.target.changed <= since {
				continue
			}
			for row, target := range c.codes {
				if c.target.rows[target].changed > since && t.rows[row].changed <= since {
					t.rows[row].changed, t.changed, found = in.clock, in.clock, true
				}
			}
		}
	}
	return found
}

func (in *accessInputs) read(rd *Reader, t *inputTable, row uint32) error {
	rec, err := rd.Record(t.entity, t.rows[row].id)
	if err != nil {
		return err
	}
	if rec == nil {
		return in.set(rd, t, row, inputRow{}, new(crm.Record).Value)
	}
	return in.set(rd, t, row, inputRow{territory: rec.Territory, exists: true, live: !rec.Deleted}, rec.Value)
}

// set stores the inputs of a row, and marks it as changed if they differ.
func (in *accessInputs) set(rd *Reader, t *inputTable, row uint32, to inputRow, value func(crm.FieldID) crm.Value) error {
	old := t.rows[row]
	to.id, to.changed, to.reportRow = old.id, old.changed, old.reportRow
	differs := to != old
	for _, c := range t.columns {
		code, err := in.encode(rd, c, value(c.field))
		if err != nil {
			return err
		}
		differs = differs || code != c.codes[row]
		c.codes[row] = code
	}
	if differs {
		in.clock++
		to.changed, t.changed = in.clock, in.clock
		t.rows[row] = to
	}
	return nil
}

// encode returns the code of v. It reads the target of a link if that is new.
func (in *accessInputs) encode(rd *Reader, c *inputColumn, v crm.Value) (uint32, error) {
	if c.target == nil {
		code, ok := in.textCodes[v.Str()]
		if !ok {
			text := strings.Clone(v.Str())
			code = uint32(len(in.texts))
			in.textCodes[text], in.texts = code, append(in.texts, crm.TextValue(text))
		}
		return code, nil
	}
	id := v.Link()
	if row := c.target.index[id]; row != 0 || id.IsZero() {
		return row, nil
	}
	row := c.target.addRow(id)
	return row, in.read(rd, c.target, row)
}

func (in *accessInputs) value(c *inputColumn, row uint32) crm.Value {
	if c.target == nil {
		return in.texts[c.codes[row]]
	}
	return crm.LinkValue(c.target.rows[c.codes[row]].id)
}

// checker returns a function that reports whether a row of t is live and scope can read it.
func (in *accessInputs) checker(scope *access.Scope, t *inputTable) func(row uint32) (bool, error) {
	var current uint32
	var undeclared error
	value := func(f crm.FieldID) crm.Value {
		if i := slices.IndexFunc(t.columns, func(c *inputColumn) bool { return c.field == f }); i >= 0 {
			return in.value(t.columns[i], current)
		}
		undeclared = fmt.Errorf("check read access: field %d of entity %d is not a declared input", f, t.entity)
		return crm.Value{}
	}
	return func(row uint32) (bool, error) {
		r := &t.rows[row]
		if current = row; !r.live {
			return false, nil
		}
		ok, err := scope.CanRead(access.Row{Entity: t.entity, ID: r.id, Territory: r.territory, Value: value})
		if undeclared != nil {
			return false, undeclared
		}
		return ok, err
	}
}

// An inputView is the View for [access.Scope.OverInputs].
type inputView struct {
	crm.View
	inputs *accessInputs
}

// Record returns the inputs of a record. It fails for a record whose changes are not tracked.
func (v inputView) Record(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	t := v.inputs.tables[e]
	if t == nil || t.index[id] == 0 && !id.IsZero() {
		return nil, fmt.Errorf("check read access: %s is not a declared input", RecordKey{e, id})
	}
	row := t.index[id]
	r := t.rows[row]
	if !r.exists {
		return nil, nil
	}
	rec := &crm.Record{Entity: e, ID: id, Territory: r.territory, Deleted: !r.live, Cells: make([]crm.Cell, 0, len(t.columns))}
	for _, c := range t.columns {
		rec.SetCell(crm.Cell{Field: c.field, Value: v.inputs.value(c, row)})
	}
	return rec, nil
}
