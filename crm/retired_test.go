package crm

import (
	"strings"
	"testing"
)

// under decides ops of an author who worked under another version of the schema.
func (b *book) under(tb testing.TB, schema Rev, ops ...Op) Decision {
	tb.Helper()
	b.last[2]++
	b.rev++
	m := &Mutation{Node: 2, Incarnation: 1, Seq: b.last[2], HLC: NewHLC(int64(b.rev) * 1000), Actor: "ana", Schema: schema, Ops: ops}
	d, err := Decide(b, m, Env{Rev: b.rev, HLC: m.HLC, Home: north})
	if err != nil {
		tb.Fatal(err)
	}
	for _, w := range d.Writes {
		b.records[w.ID] = w
	}
	return d
}

// redefine gives the schema another version, in which accounts are other.
func (b *book) redefine(tb testing.TB, change func(e *Entity)) {
	tb.Helper()
	list := testEntities()
	change(list[0])
	s, err := NewSchema(b.schema.Version+1, list...)
	if err != nil {
		tb.Fatal(err)
	}
	b.schema = s
}

func named(e *Entity, name string) *Field {
	for _, f := range e.Fields {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// TestOutdated has an edit judged whose author had not heard of a change of the schema:
// what fits stands, what does not waits. One who had heard of it is refused.
func TestOutdated(t *testing.T) {
	account := func(cells ...Input) Op { return Op{Kind: OpCreate, Entity: 16, Record: rid(1), Cells: cells} }
	name := Input{16, TextValue("Acme")}
	for _, tt := range []struct {
		what    string
		change  func(*Entity)
		op      Op
		code    Code // of who knows
		outcome OutcomeKind
		kept    func(*Record) bool
		note    string // what the attention record has as ops, or its resolution
	}{
		{"an option is gone", func(e *Entity) { named(e, "rating").Options = []Option{{Value: "warm"}} }, account(name, Input{23, ChoiceValue("hot")}),
			CodeInvalid, Parked, func(r *Record) bool { return r.Value(23).Str() == "warm" }, `{"rating":"hot"}`},
		{"a member of a set is gone", func(e *Entity) { named(e, "tags").Options = []Option{{Value: "vip"}} }, account(name, Input{19, ChoicesValue("vip", "old")}),
			CodeInvalid, Parked, func(r *Record) bool { return r.Value(19).String() == "vip" }, `"op":"set-add"`},
		{"a field is closed", func(e *Entity) { named(e, "phone").ReadOnly = true }, account(name, Input{18, PhoneValue("+351 21 000")}),
			CodeReadOnly, Parked, func(r *Record) bool { return r.Value(18).IsNull() }, `{"phone":"+351 21 000"}`},
		{"a field is demanded", func(e *Entity) { named(e, "phone").Required = true }, account(name),
			CodeRequired, Accepted, func(r *Record) bool { return r.Value(18).IsNull() }, ""},
		{"a field is retired", func(e *Entity) { named(e, "phone").Retired = true }, account(name, Input{18, PhoneValue("+351 21 000")}),
			CodeRetired, Merged, func(r *Record) bool { return r.Value(18).Str() == "+351 21 000" }, "kept"},
		{"the entity is retired", func(e *Entity) { e.Retired = true }, account(name),
			CodeRetired, Merged, func(r *Record) bool { return !r.Deleted }, "kept"},
	} {
		t.Run(tt.what, func(t *testing.T) {
			b := newBook(t)
			b.redefine(t, tt.change)
			if d := b.under(t, b.schema.Version, tt.op); d.Outcome.Code != tt.code || d.Outcome.Kind != Rejected {
				t.Errorf("who knows: %+v", d.Outcome)
			}
			d := b.under(t, b.schema.Version-1, tt.op)
			r := b.records[rid(1)]
			if d.Outcome.Kind != tt.outcome || r == nil || !tt.kept(r) {
				t.Fatalf("who does not: %+v, record %+v", d.Outcome, r)
			}
			if len(d.Writes) != 1+min(len(tt.note), 1) {
				t.Fatalf("%d writes", len(d.Writes))
			}
			if tt.note == "" {
				return
			}
			n := d.Writes[1]
			if !strings.Contains(n.Value(AttentionOps).Str()+n.Value(AttentionResolved).Str(), tt.note) || n.Value(AttentionMessage).IsNull() {
				t.Errorf("the note is %+v", n)
			}
			if open := n.Value(AttentionStatus).Str() == "open"; open != (tt.outcome == Parked) {
				t.Errorf("the note is %s", n.Value(AttentionStatus).Str())
			}
		})
	}
}

// TestLeaveStage moves a record out of a stage that is no option any more.
func TestLeaveStage(t *testing.T) {
	b := newBook(t)
	b.decide(t, 1, NewHLC(1), Op{Kind: OpCreate, Entity: 16, Record: rid(1), Cells: []Input{{16, TextValue("Acme")}}},
		Op{Kind: OpCreate, Entity: 19, Record: rid(2), Cells: []Input{{16, LinkValue(rid(1))}, {17, ChoiceValue("draft")}}})
	list := testEntities()
	f := named(list[2], "status")
	f.Options, f.Moves = f.Options[1:], f.Moves[1:]
	var err error
	if b.schema, err = NewSchema(2, list...); err != nil {
		t.Fatal(err)
	}
	move := Op{Kind: OpPatch, Entity: 19, Record: rid(2), Seen: Token{Rev: b.rev}, Cells: []Input{{17, ChoiceValue("shipped")}}}
	if d := b.under(t, 2, move); d.Outcome.Kind != Accepted {
		t.Errorf("%+v", d.Outcome)
	}
}

// TestSchemaOf_giveWay reads metadata in which an admin has used a name that is the
// system's by now.
func TestSchemaOf_giveWay(t *testing.T) {
	var entities, fields []*Record
	for _, e := range []*Entity{
		{ID: 1024, Name: "site", Label: "Building site", Home: HomeRoot, Title: []string{"name"}, Fields: []*Field{{ID: 16, Name: "name", Kind: Text}}},
		{ID: 1025, Name: "crane", Label: "Crane", Home: HomeRoot, Parent: "at", Title: []string{"at"}, Fields: []*Field{{ID: 16, Name: "at", Kind: Link, Target: "site"}}},
	} {
		for _, op := range MetadataOps(e) {
			r := &Record{Entity: op.Entity, ID: op.Record}
			for _, c := range op.Cells {
				r.set(Cell{Field: c.Field, Value: c.Value})
			}
			if op.Entity == EntityEntity {
				entities = append(entities, r)
			} else {
				fields = append(fields, r)
			}
		}
	}
	s, err := SchemaOf(entities, fields)
	if err != nil {
		t.Fatal(err)
	}
	if s.Entity("site").ID != EntitySite || s.Entity("site_own").ID != 1024 || s.Entity("crane").Field("at").Target != "site_own" {
		t.Errorf("site is %d, the other %v", s.Entity("site").ID, s.Entity("site_own"))
	}
}
