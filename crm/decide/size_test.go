package decide

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Who joins a set leaves a stamp there: a record whose values are small may outgrow
// a frame by the names of its authors. The edit that would do that is refused.
func TestDecide_NoRecordOutgrowsAFrame(t *testing.T) {
	by := func(i int) string { return fmt.Sprintf("%05d", i) + strings.Repeat("x", crm.MaxName-5) }
	b := newBook(t)
	want(t, b.decide(t, 1, 1, create(16, rid(1), txt(16, "a"), txt(17, "north"))), crm.Accepted, "")
	tags := crm.Cell{Field: 19}
	var names []string
	for i := range 3495 {
		names = append(names, fmt.Sprintf("tag%05d", i))
		tags.Elems = append(tags.Elems, crm.Stamp{Rev: 1, HLC: 1, Node: 2, Seq: crm.Seq(i), Actor: by(i)})
	}
	tags.Value, tags.Stamp = crm.ChoicesValue(names...), tags.Elems[0]
	b.records[rid(1)].SetCell(tags)
	refused := 0
	for i := range 20 {
		b.rev++
		m := &crm.Mutation{Node: 2, Incarnation: 1, Seq: crm.Seq(i + 4000), Actor: by(i), Ops: []crm.Op{
			{Kind: crm.OpSetAdd, Entity: 16, Record: rid(1), Cells: []crm.Input{{Field: 19, Value: crm.ChoicesValue(fmt.Sprint("tag", i))}}}}}
		d, err := Decide(b, m, Env{Rev: b.rev, HLC: crm.HLC(i), Home: north})
		if err != nil {
			t.Fatal(err)
		}
		if d.Outcome.Kind == crm.Rejected {
			want(t, d, crm.Rejected, crm.CodeTooLarge)
			refused++
			continue
		}
		b.records[rid(1)] = d.Writes[0]
	}
	size := len(crm.AppendRecord(nil, b.records[rid(1)]))
	if size > crm.MaxEncoded || refused == 0 || refused == 20 {
		t.Errorf("the record takes %d bytes and %d edits are refused", size, refused)
	}
}

// The note of a rejection has to fit as well, also where names are longer than what
// is written in their place.
func TestDecide_NoNoteOutgrowsAFrame(t *testing.T) {
	e := &crm.Entity{ID: 30, Name: "wide", Label: "Wide", Plural: "Wide", Home: crm.HomeShared, Title: []string{"f00"}}
	var clear []crm.Input
	for i := range 60 {
		name := fmt.Sprintf("f%02d", i)
		if i > 0 {
			name += strings.Repeat("x", 60)
		}
		e.Fields = append(e.Fields, &crm.Field{ID: crm.FirstField + crm.FieldID(i), Name: name, Label: name, Kind: crm.Text})
		clear = append(clear, crm.Input{Field: crm.FirstField + crm.FieldID(i)})
	}
	b := newBook(t)
	var err error
	if b.schema, err = crm.NewSchema(1, append(testEntities(), e)...); err != nil {
		t.Fatal(err)
	}
	var ops []crm.Op
	for i := range 300 {
		ops = append(ops, patch(30, rid(i), 0, clear...))
	}
	d := b.decideIn(t, 1, Env{Home: north}, ops...)
	want(t, d, crm.Rejected, crm.CodeNotFound)
	if size := len(crm.AppendRecord(nil, d.Writes[0])); size > crm.MaxEncoded || d.Writes[0].Value(crm.AttentionMessage).IsNull() {
		t.Errorf("the note takes %d bytes: %s", size, d.Writes[0].Value(crm.AttentionMessage).Str())
	}
}

// A note of two edits that met holds both values and what the record is called.
// Where that is too much the later edit is refused whole, and nothing of it is lost.
func TestDecide_NoNoteOfAConflictOutgrowsAFrame(t *testing.T) {
	e := &crm.Entity{ID: 30, Name: "wide", Label: "Wide", Plural: "Wide", Home: crm.HomeShared}
	text := crm.TextValue(strings.Repeat("&", crm.MaxText))
	r := &crm.Record{Entity: e.ID, ID: rid(1), Territory: crm.Shared, Stamp: crm.Stamp{Rev: 5, HLC: 5, Node: 1, Seq: 1, Actor: "user1"}}
	for i := range 20 {
		f := &crm.Field{ID: crm.FirstField + crm.FieldID(i), Name: fmt.Sprint("f", i), Label: "F", Kind: crm.Text}
		e.Fields, e.Title = append(e.Fields, f), append(e.Title, f.Name)
		r.Cells = append(r.Cells, crm.Cell{Field: f.ID, Value: text, Stamp: r.Stamp})
	}
	b := newBook(t)
	var err error
	if b.schema, err = crm.NewSchema(1, append(testEntities(), e)...); err != nil {
		t.Fatal(err)
	}
	b.records[r.ID], b.rev = r, 5
	meet := func(seen crm.Rev) crm.Decision {
		return b.decideIn(t, 2, Env{HLC: 9, Home: north}, patch(e.ID, r.ID, seen, crm.Input{Field: crm.FirstField, Value: crm.TextValue(text.Str()[1:])}))
	}
	want(t, meet(1), crm.Rejected, crm.CodeTooLarge)
	want(t, meet(5), crm.Accepted, "")
}
