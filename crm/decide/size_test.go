package decide_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// Each set element stores a stamp with its author's name, so a record with small values can still be too
// large for a protocol frame. The edit that would exceed the limit is rejected.
func TestDecide_NoRecordOutgrowsAFrame(t *testing.T) {
	actorName := func(i int) string { return fmt.Sprintf("%05d", i) + strings.Repeat("x", crm.MaxName-5) }
	view := newMemView(t)
	wantOutcome(t, view.decide(t, 1, 1, create(16, rid(1), txt(16, "a"), txt(17, "north"))), crm.Accepted, "")
	tags := crm.Cell{Field: 19}
	var names []string
	for i := range 3495 {
		names = append(names, fmt.Sprintf("tag%05d", i))
		tags.Elems = append(tags.Elems, crm.Stamp{Rev: 1, HLC: 1, Node: 2, Seq: crm.Seq(i), Actor: actorName(i)})
	}
	tags.Value, tags.Stamp = crm.ChoicesValue(names...), tags.Elems[0]
	view.records[rid(1)].SetCell(tags)
	rejected := 0
	for i := range 20 {
		view.rev++
		m := &crm.Mutation{Node: 2, Incarnation: 1, Seq: crm.Seq(i + 4000), Actor: actorName(i), Ops: []crm.Op{
			{Kind: crm.OpSetAdd, Entity: 16, Record: rid(1), Cells: []crm.Input{{Field: 19, Value: crm.ChoicesValue(fmt.Sprint("tag", i))}}}}}
		d, err := decide.Decide(view, m, decide.Env{Business: noopBusiness{}, Rev: view.rev, HLC: crm.HLC(i), Home: north})
		if err != nil {
			t.Fatal(err)
		}
		if d.Outcome.Kind == crm.Rejected {
			wantOutcome(t, d, crm.Rejected, crm.CodeTooLarge)
			rejected++
			continue
		}
		view.records[rid(1)] = d.Writes[0]
	}
	size := len(crm.AppendRecord(nil, view.records[rid(1)]))
	if size > crm.MaxEncodedRecord || rejected == 0 || rejected == 20 {
		t.Errorf("the record takes %d bytes and %d edits are refused", size, rejected)
	}
}

// The review item of a rejected edit must also fit in a frame, although it stores the ops with field
// names, which can be much longer than field ids.
func TestDecide_RejectionItemFitsInFrame(t *testing.T) {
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
	view := newMemView(t)
	var err error
	if view.schema, err = crm.NewSchema(1, append(testEntities(), e)...); err != nil {
		t.Fatal(err)
	}
	var ops []crm.Op
	for i := range 300 {
		ops = append(ops, patch(30, rid(i), 0, clear...))
	}
	d := view.decideIn(t, 1, decide.Env{Home: north}, ops...)
	wantOutcome(t, d, crm.Rejected, crm.CodeNotFound)
	if size := len(crm.AppendRecord(nil, d.Writes[0])); size > crm.MaxEncodedRecord || d.Writes[0].Value(crm.ReviewMessage).IsNull() {
		t.Errorf("the review item takes %d bytes: %s", size, d.Writes[0].Value(crm.ReviewMessage).Str())
	}
}

// A conflict's review item holds both values and the record's title. If that is too large, the later edit
// is rejected entirely, so that nothing is lost.
func TestDecide_ConflictItemFitsInFrame(t *testing.T) {
	e := &crm.Entity{ID: 30, Name: "wide", Label: "Wide", Plural: "Wide", Home: crm.HomeShared}
	text := crm.TextValue(strings.Repeat(`"`, crm.MaxLongText))
	r := &crm.Record{Entity: e.ID, ID: rid(1), Territory: crm.Shared, Stamp: crm.Stamp{Rev: 5, HLC: 5, Node: 1, Seq: 1, Actor: "user1"}}
	for i := range 2 {
		f := &crm.Field{ID: crm.FirstField + crm.FieldID(i), Name: fmt.Sprint("f", i), Label: "F", Kind: crm.Text, Max: crm.MaxLongText}
		e.Fields, e.Title = append(e.Fields, f), append(e.Title, f.Name)
		r.Cells = append(r.Cells, crm.Cell{Field: f.ID, Value: text, Stamp: r.Stamp})
	}
	view := newMemView(t)
	var err error
	if view.schema, err = crm.NewSchema(1, append(testEntities(), e)...); err != nil {
		t.Fatal(err)
	}
	view.records[r.ID], view.rev = r, 5
	editAt := func(baseRev crm.Rev) crm.Decision {
		return view.decideIn(t, 2, decide.Env{HLC: 9, Home: north},
			patch(e.ID, r.ID, baseRev, crm.Input{Field: crm.FirstField, Value: crm.TextValue(text.Str()[1:])}))
	}
	wantOutcome(t, editAt(1), crm.Rejected, crm.CodeTooLarge)
	wantOutcome(t, editAt(5), crm.Accepted, "")
}

func TestDecide_ConflictItemDoesNotExpandMarkup(t *testing.T) {
	text := strings.Repeat("<&>", 1000) + `\u003c \<`
	view := newMemView(t)
	view.schema.EntityByID(16).FieldByID(16).Max = len(text)
	view.decide(t, 3, 1, create(16, rid(1), txt(16, "start")))
	wantOutcome(t, view.decide(t, 1, 100, patch(16, rid(1), 1, txt(16, text))), crm.Accepted, "")
	wantOutcome(t, view.decide(t, 2, 200, patch(16, rid(1), 1, txt(16, "later"))), crm.Merged, "")
	side := view.reviews("conflict")[0].Value(crm.ReviewLost).Str()
	var got struct{ Value string }
	if err := json.Unmarshal([]byte(side), &got); err != nil || got.Value != text || len(side) > len(text)+100 {
		t.Errorf("got %d bytes for a text of %d, %v: %s", len(side), len(text), err, side[len(side)-60:])
	}
}
