package crm

// A Row reads the fields of a record by name. Package field has the names of the built-in fields.
//
// A field that Entity lacks reads as Null. The schema that a caller sees lacks the fields that are hidden from them,
// so a Row from that schema never returns a hidden value. If Entity or Record is nil, every field reads as Null.
// Values are returned as they are stored, even if the record is deleted, or the field is retired or encrypted.
type Row struct {
	Entity *Entity
	Record *Record
}

// Row pairs e with one of its records. Either may be nil.
func (e *Entity) Row(r *Record) Row { return Row{e, r} }

// Row pairs r, which may be nil, with its entity in s.
func (s *Schema) Row(r *Record) Row {
	if r == nil {
		return Row{}
	}
	return Row{s.EntityByID(r.Entity), r}
}

// Exists reports whether there is a record. It may be deleted.
func (r Row) Exists() bool { return r.Record != nil }

// Field returns the definition of a field, or nil if the field or the record is missing.
func (r Row) Field(name string) *Field {
	if r.Entity == nil || r.Record == nil {
		return nil
	}
	return r.Entity.Field(name)
}

// Cell returns the cell of a field, or nil if the field is missing or was never set.
func (r Row) Cell(name string) *Cell {
	if f := r.Field(name); f != nil {
		return r.Record.Cell(f.ID)
	}
	return nil
}

// Value returns the value of a field.
func (r Row) Value(name string) Value {
	if f := r.Field(name); f != nil {
		return r.Record.Value(f.ID)
	}
	return Value{}
}

// Has reports whether a field has a value.
func (r Row) Has(name string) bool { return !r.Value(name).IsNull() }

// Text returns the [Value.Str] of a field: "" unless it holds text, a choice, an email address, a phone number or a URL.
func (r Row) Text(name string) string { return r.Value(name).Str() }

// Link returns the ID that a link field holds, or zero.
func (r Row) Link(name string) RecordID { return r.Value(name).Link() }

// Display returns the value of a field as users see it; see [Field.Display]. Encrypted values and files are Null.
func (r Row) Display(name string) Value {
	f, v := r.Field(name), r.Value(name)
	if f == nil || v.Kind().Opaque() {
		return Value{}
	}
	return f.Display(v)
}

// Title returns the record's display name, or "" if the record is missing.
func (r Row) Title() string {
	if r.Entity == nil || r.Record == nil {
		return ""
	}
	return r.Entity.TitleOf(r.Record)
}

// Subject returns the record, which must exist, as "entity:id".
func (r Row) Subject() string { return SubjectRef(r.Entity, r.Record.ID) }

// Input returns an input that sets the named field to v. It panics if e lacks the field, because a write must never be
// dropped. Check with [Entity.Field] first if the field may be hidden, or if its name comes from a user.
func (e *Entity) Input(name string, v Value) Input {
	f := e.Field(name)
	if f == nil {
		panic("crm: entity " + e.Name + " has no field " + name)
	}
	return Input{Field: f.ID, Value: v}
}

// InputValue returns the first value that inputs give the named field, or Null if they give none or e lacks the field.
func (e *Entity) InputValue(inputs []Input, name string) Value {
	f := e.Field(name)
	for _, in := range inputs {
		if f != nil && in.Field == f.ID {
			return in.Value
		}
	}
	return Value{}
}
