package crm

import "testing"

func rowEntity(t *testing.T, fields ...*Field) *Entity {
	t.Helper()
	e := &Entity{ID: 200, Name: "visit", Fields: fields}
	if err := e.Finish(); err != nil {
		t.Fatal(err)
	}
	return e
}

func TestRow_ReadsByName(t *testing.T) {
	e := rowEntity(t,
		&Field{ID: FirstField, Name: "note", Kind: Text},
		&Field{ID: FirstField + 1, Name: "next", Kind: Link, Target: "visit"},
		&Field{ID: FirstField + 2, Name: "secret", Kind: Encrypted})
	rec := &Record{Entity: e.ID, Deleted: true, Cells: []Cell{
		{Field: FirstField, Value: TextValue(" a ")},
		{Field: FirstField + 1, Value: LinkValue(RecordID{7})},
		{Field: FirstField + 2, Value: EncryptedValue([]byte("x"))},
	}}
	row := e.Row(rec)
	if row.Text("note") != " a " || row.Display("note").Str() != " a " || row.Cell("note") != &rec.Cells[0] {
		t.Errorf("note = %q, want the stored text and cell", row.Text("note"))
	}
	if got := row.Link("next"); got != (RecordID{7}) {
		t.Errorf("next = %s, want the stored link", got)
	}
	if !row.Has("secret") || row.Text("secret") != "" || !row.Display("secret").IsNull() {
		t.Error("an encrypted field must have a value, but no text")
	}
	for name, row := range map[string]Row{
		"hidden field":  rowEntity(t).Row(rec),
		"hidden entity": new(Schema).Row(rec),
		"no record":     e.Row(nil),
		"neither":       new(Schema).Row(nil),
	} {
		if row.Has("note") || row.Cell("note") != nil || !row.Display("note").IsNull() {
			t.Errorf("%s: note = %v, want null", name, row.Value("note"))
		}
	}
}

func TestEntity_InputNeverDropsAWrite(t *testing.T) {
	e := rowEntity(t, &Field{ID: FirstField, Name: "note", Kind: Text})
	if in := e.Input("note", TextValue("a")); in.Field != FirstField || in.Value.Str() != "a" {
		t.Errorf("Input = %v", in)
	}
	inputs := []Input{{Value: TextValue("other")}, e.Input("note", TextValue("a"))}
	if e.InputValue(inputs, "note").Str() != "a" || !e.InputValue(inputs, "missing").IsNull() {
		t.Error("InputValue must return only the value of the named field")
	}
	defer func() {
		if recover() == nil {
			t.Error("Input accepted a missing field")
		}
	}()
	e.Input("missing", TextValue("a"))
}
