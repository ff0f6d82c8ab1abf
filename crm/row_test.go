package crm_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func rowEntity(t *testing.T, fields ...*crm.Field) *crm.Entity {
	t.Helper()
	e := &crm.Entity{ID: 200, Name: "visit", Fields: fields}
	if err := e.Finish(); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestRow_ReadsByName(t *testing.T) {
	e := rowEntity(t,
		&crm.Field{ID: crm.FirstField, Name: "note", Kind: crm.Text},
		&crm.Field{ID: crm.FirstField + 1, Name: "next", Kind: crm.Link, Target: "visit"},
		&crm.Field{ID: crm.FirstField + 2, Name: "secret", Kind: crm.Encrypted})
	rec := &crm.Record{Entity: e.ID, Deleted: true, Cells: []crm.Cell{
		{Field: crm.FirstField, Value: crm.TextValue(" a ")},
		{Field: crm.FirstField + 1, Value: crm.LinkValue(crm.RecordID{7})},
		{Field: crm.FirstField + 2, Value: crm.EncryptedValue([]byte("x"))},
	}}
	row := e.Row(rec)
	if row.Text("note") != " a " || row.Display("note").Str() != " a " || row.Cell("note") != &rec.Cells[0] {
		t.Errorf("note = %q, want the stored text and cell", row.Text("note"))
	}
	if got := row.Link("next"); got != (crm.RecordID{7}) {
		t.Errorf("next = %s, want the stored link", got)
	}
	if !row.Has("secret") || row.Text("secret") != "" || !row.Display("secret").IsNull() {
		t.Error("an encrypted field must have a value, but no text")
	}
	for name, row := range map[string]crm.Row{
		"hidden field":  rowEntity(t).Row(rec),
		"hidden entity": new(crm.Schema).Row(rec),
		"no record":     e.Row(nil),
		"neither":       new(crm.Schema).Row(nil),
	} {
		if row.Has("note") || row.Cell("note") != nil || !row.Display("note").IsNull() {
			t.Errorf("%s: note = %v, want null", name, row.Value("note"))
		}
	}
}

func TestEntity_InputNeverDropsAWrite(t *testing.T) {
	e := rowEntity(t, &crm.Field{ID: crm.FirstField, Name: "note", Kind: crm.Text})
	if in := e.Input("note", crm.TextValue("a")); in.Field != crm.FirstField || in.Value.Str() != "a" {
		t.Errorf("Input = %v", in)
	}
	inputs := []crm.Input{{Value: crm.TextValue("other")}, e.Input("note", crm.TextValue("a"))}
	if e.InputValue(inputs, "note").Str() != "a" || !e.InputValue(inputs, "missing").IsNull() {
		t.Error("InputValue must return only the value of the named field")
	}
	defer func() {
		if recover() == nil {
			t.Error("Input accepted a missing field")
		}
	}()
	e.Input("missing", crm.TextValue("a"))
}
