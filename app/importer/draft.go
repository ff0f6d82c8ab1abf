package importer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// A draft is the record that one row of a file asks for.
type draft struct {
	row     fileRow
	key     crm.Value
	id      crm.RecordID                 // that a creation gives the record
	values  map[*crm.Field]crm.Value     // null clears
	address map[*crm.Field][]addressPart // the parts that the file knows
	links   []linkText                   // still to be looked up
}

type addressPart struct {
	part     catalog.Part
	text     string
	optional bool
}

// A linkText is a link that the row names by a field of the linked record.
type linkText struct {
	*branch
	value    crm.Value
	column   int
	optional bool
	unmade   *rowError // why the row cannot make the record
}

// A rowError is why a row cannot be imported.
type rowError struct {
	line int
	code crm.Code
	of   string // the column or field that is wrong, "" if that cannot be said
	text string

	columns []string // headers of the cells that are wrong, as far as that can be said
}

// and joins what is wrong with a row; either may be nil.
func (e *rowError) and(more *rowError) *rowError {
	if e == nil || more == nil {
		return cmp.Or(e, more)
	}
	return &rowError{e.line, e.code, e.of, e.text + "; " + more.text, slices.Concat(e.columns, more.columns)}
}

func (m *mapping) rowError(row fileRow, column int, err error) *rowError {
	e, ok := errors.AsType[*crm.Error](err)
	if !ok {
		e = &crm.Error{Code: crm.CodeInternal, Message: err.Error()}
	}
	text, of := e.Message, e.Item
	var columns []string
	if column >= 0 {
		columns = []string{m.header[column]}
	}
	switch {
	case column >= 0 && m.cards:
		of = strings.TrimSuffix(m.header[column], "?")
		text = of + ": " + text
	case column >= 0:
		of = m.header[column]
		text = fmt.Sprintf("column %d (%s): %s", column+1, of, text)
	case of != "":
		text = of + ": " + text
	}
	if _, err := crm.ParseRecordID(of); err == nil { // tells the rows apart, not the reasons
		of = ""
	}
	return &rowError{row.line, e.Code, of, text, columns}
}

// cell returns what a cell says: without blanks around it, with the values that
// flags replace, and nothing where the file says NULL.
func (m *mapping) cell(row fileRow, i int) string {
	s := strings.TrimSpace(row.cells[i])
	if s == "NULL" {
		s = ""
	}
	if to, ok := m.values[i][crm.FoldText(s)]; ok {
		return to
	}
	return unguard(s)
}

// An importForm is how cells are read that do not say all themselves.
type importForm struct {
	currency string // of amounts without one
	fileHash string // tells the rows of files without keys apart
	numerals
}

// draft reads a row. The draft of one that is refused tells what was left out before.
func (m *mapping) draft(row fileRow, form importForm) (*draft, *rowError) {
	if len(row.cells) != len(m.header) {
		return &draft{row: row}, &rowError{row.line, crm.CodeInvalid, "cells", fmt.Sprintf("the row has %d cells, the header %d", len(row.cells), len(m.header)), nil}
	}
	d, bad := m.contents(row, form)
	if bad == nil {
		bad = m.identify(d, form)
	}
	return d, bad
}

// contents reads the values of a row.
func (m *mapping) contents(row fileRow, form importForm) (*draft, *rowError) {
	d := &draft{row: row, values: make(map[*crm.Field]crm.Value, len(m.targets)+len(m.set))}
	var bad *rowError // all of it, so that a person can correct the row at once
	for _, t := range m.targets {
		if err := d.put(t, m.cell(row, t.column), form); err != nil {
			if wrong := m.rowError(row, t.column, err); !m.leaveOut(d, t.optional, wrong) {
				bad = bad.and(wrong)
			}
		}
	}
	if bad != nil {
		return d, bad
	}
	for _, c := range m.set {
		if err := d.put(c.target, c.text, form); err != nil {
			return d, m.rowError(row, -1, err)
		}
	}
	maps.DeleteFunc(d.address, func(f *crm.Field, list []addressPart) bool {
		if slices.ContainsFunc(list, func(p addressPart) bool { return !p.optional }) {
			return false
		}
		a := merge(crm.PostalAddress{}, list)
		err := f.Check(crm.AddressValue(a))
		return a == crm.PostalAddress{} || err != nil && m.leaveOut(d, true, m.rowError(row, -1, err))
	})
	return d, nil
}

// leaveOut has the draft go without a value that cannot be used, and reports
// whether it may. A row without a key may not: once corrected, it would make a
// second record.
func (m *mapping) leaveOut(d *draft, optional bool, bad *rowError) bool {
	if !optional || m.key == nil {
		return false
	}
	d.row.left = d.row.left.and(bad)
	return true
}

func (d *draft) put(t target, text string, form importForm) error {
	switch {
	case t.field.Kind == crm.Address:
		if d.address == nil {
			d.address = map[*crm.Field][]addressPart{}
		}
		d.address[t.field] = append(d.address[t.field], addressPart{t.part, text, t.optional})
		return nil
	case t.optional && text == "":
		return nil
	case t.branch != nil && text != "":
		return d.putLink(t, text)
	case t.last != nil:
		first, last, ok := cutLast(text, " ")
		if !ok {
			first, last = "", text
		}
		if err := d.put(target{field: t.field}, first, form); err != nil {
			return err
		}
		return d.put(target{field: t.last}, last, form)
	}
	v, err := t.field.ParseText(form.plain(t.field.Kind, text))
	if err != nil {
		return err
	}
	if t.field.Money && !v.IsNull() && v.Currency() == "" {
		v = crm.DecimalValue(v.Int(), v.Scale(), form.currency)
	}
	if was := d.values[t.field]; t.optional && t.field.Kind == crm.Text && !was.IsNull() {
		v = crm.TextValue(was.Str() + "\n" + v.Str())
	}
	if err := t.field.CheckEntered(v); err != nil {
		return err
	}
	d.values[t.field] = v
	return nil
}

// putLink keeps a link for the look-up; a record id needs none.
func (d *draft) putLink(t target, text string) error {
	if id, err := crm.ParseRecordID(text); err == nil {
		d.values[t.field] = crm.LinkValue(id)
		return nil
	}
	v, err := t.branch.by.ParseText(text)
	if err != nil {
		return err
	}
	d.links = append(d.links, linkText{branch: t.branch, value: v, column: t.column, optional: t.optional})
	return nil
}

// identify gives the draft its key and the id that a creation would have. The id
// follows from the key, or from the file and line where rows have no key, so
// that importing a row again can never make a second record. Of some entities it
// follows from other values.
func (m *mapping) identify(d *draft, form importForm) *rowError {
	if m.key == nil {
		d.id = rowID(form.fileHash, d.row.line)
		if _, follows := derive.FixedID(m.entity, nil); follows && d.links == nil {
			d.id, _ = derive.FixedID(m.entity, d.inputs())
		}
		return nil
	}
	if m.keyFrom != nil {
		var parts []string
		for _, i := range m.keyFrom {
			parts = append(parts, m.cell(d.row, i))
		}
		if slices.Contains(parts, "") {
			return &rowError{d.row.line, crm.CodeRequired, m.key.Name, m.key.Name + ": the row has no key: a column of --key-from is empty", nil}
		}
		v, err := m.key.ParseText(strings.Join(parts, "-"))
		if err != nil {
			return m.rowError(d.row, -1, err)
		}
		d.values[m.key] = v
	}
	if d.key = d.values[m.key]; d.key.IsNull() {
		return &rowError{d.row.line, crm.CodeRequired, m.key.Name, m.key.Name + ": the row has no key", nil}
	}
	if m.key.ID != crm.FieldIDField {
		d.id = crm.KeyedID(m.entity, m.key, d.key)
		return nil
	}
	delete(d.values, m.key)
	id, err := crm.ParseRecordID(d.key.Str())
	if err != nil {
		return &rowError{d.row.line, crm.CodeInvalid, "id", "id: " + err.Error(), nil}
	}
	d.id = id
	return nil
}

func (d *draft) inputs() (out []crm.Input) {
	for f, v := range d.values {
		out = append(out, crm.Input{Field: f.ID, Value: v})
	}
	return out
}

// rowID returns the id of a row without a key. Those of a file follow each other, because
// the store is fastest with records whose ids do.
func rowID(fileHash string, line int) crm.RecordID {
	id := crm.ImportedID("file", fileHash)
	binary.BigEndian.PutUint32(id[10:], uint32(line>>16))
	binary.BigEndian.PutUint16(id[14:], uint16(line))
	return id
}

// A current record is one that a node holds already.
type current struct {
	*crm.Record
	seen crm.Token
}

func newCurrent(rd *store.Reader, r *crm.Record) *current { return &current{r, rd.Token(r)} }

// value returns the record's value of a field.
func (c *current) value(f *crm.Field) crm.Value {
	if c == nil {
		return crm.Value{}
	}
	return c.Value(f.ID)
}

// A change is a field that a draft sets, and what it had.
type change struct {
	field   crm.FieldID
	was, is crm.Value
}

// changes returns what of the draft differs from the record, or, if there is
// none, what has a value, by field.
func (d *draft) changes(c *current) ([]change, error) {
	out := make([]change, 0, len(d.values)+len(d.address))
	add := func(f *crm.Field, is crm.Value) {
		if was := c.value(f); !is.Equal(was) {
			out = append(out, change{f.ID, was, is})
		}
	}
	for f, is := range d.values {
		add(f, is)
	}
	for f, list := range d.address { // the parts that the file knows over those that the record has
		is := crm.AddressValue(merge(c.value(f).Address(), list))
		if err := f.CheckEntered(is); err != nil {
			return nil, err
		}
		add(f, is)
	}
	slices.SortFunc(out, func(a, b change) int { return cmp.Compare(a.field, b.field) })
	return out, nil
}

// merge lays the parts that a file knows over an address.
func merge(a crm.PostalAddress, list []addressPart) crm.PostalAddress {
	for _, p := range list {
		if p.part == catalog.Street {
			a.Street = ""
		}
	}
	for _, p := range list {
		p.part.Put(&a, p.text)
	}
	return a
}

// missing returns a required field that a creation from d would leave empty. The links
// that are still to be looked up count as filled.
func (m *mapping) missing(d *draft, pending ...linkText) *crm.Field {
	for _, f := range m.entity.Fields {
		if !f.Required || f.Default != "" || f.Series != "" || f.ReadOnly {
			continue
		}
		if v, ok := d.values[f]; (!ok || v.IsNull()) && len(d.address[f]) == 0 && !slices.ContainsFunc(pending, func(l linkText) bool { return l.field == f }) {
			return f
		}
	}
	return nil
}
