package decide

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// under decides ops of an author who worked under another version of the schema.
func (b *book) under(tb testing.TB, schema crm.Rev, ops ...crm.Op) crm.Decision {
	tb.Helper()
	b.last[2]++
	b.rev++
	m := &crm.Mutation{Node: 2, Incarnation: 1, Seq: b.last[2], HLC: crm.NewHLC(int64(b.rev) * 1000), Actor: "ana", Schema: schema, Ops: ops}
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
func (b *book) redefine(tb testing.TB, change func(e *crm.Entity)) {
	tb.Helper()
	list := testEntities()
	change(list[0])
	s, err := crm.NewSchema(b.schema.Version+1, list...)
	if err != nil {
		tb.Fatal(err)
	}
	b.schema = s
}

// TestOutdated has an edit judged whose author had not heard of a change of the schema:
// what fits stands, what does not waits. One who had heard of it is refused.
func TestOutdated(t *testing.T) {
	account := func(cells ...crm.Input) crm.Op {
		return crm.Op{Kind: crm.OpCreate, Entity: 16, Record: rid(1), Cells: cells}
	}
	name := crm.Input{Field: 16, Value: crm.TextValue("Acme")}
	for _, tt := range []struct {
		what    string
		change  func(*crm.Entity)
		op      crm.Op
		code    crm.Code // of who knows
		outcome crm.OutcomeKind
		kept    func(*crm.Record) bool
		note    string // what the attention record has as ops, or its resolution
	}{
		{"an option is gone", func(e *crm.Entity) { named(e, "rating").Options = []crm.Option{{Value: "warm"}} }, account(name, crm.Input{Field: 23, Value: crm.ChoiceValue("hot")}),
			crm.CodeInvalid, crm.Parked, func(r *crm.Record) bool { return r.Value(23).Str() == "warm" }, `{"rating":"hot"}`},
		{"a member of a set is gone", func(e *crm.Entity) { named(e, "tags").Options = []crm.Option{{Value: "vip"}} }, account(name, crm.Input{Field: 19, Value: crm.ChoicesValue("vip", "old")}),
			crm.CodeInvalid, crm.Parked, func(r *crm.Record) bool { return r.Value(19).String() == "vip" }, `"op":"set-add"`},
		{"a field is closed", func(e *crm.Entity) { named(e, "phone").ReadOnly = true }, account(name, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000")}),
			crm.CodeReadOnly, crm.Parked, func(r *crm.Record) bool { return r.Value(18).IsNull() }, `{"phone":"+351 21 000"}`},
		{"a field is demanded", func(e *crm.Entity) { named(e, "phone").Required = true }, account(name),
			crm.CodeRequired, crm.Accepted, func(r *crm.Record) bool { return r.Value(18).IsNull() }, ""},
		{"a field is retired", func(e *crm.Entity) { named(e, "phone").Retired = true }, account(name, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000")}),
			crm.CodeRetired, crm.Merged, func(r *crm.Record) bool { return r.Value(18).Str() == "+351 21 000" }, "kept"},
		{"the entity is retired", func(e *crm.Entity) { e.Retired = true }, account(name),
			crm.CodeRetired, crm.Merged, func(r *crm.Record) bool { return !r.Deleted }, "kept"},
	} {
		t.Run(tt.what, func(t *testing.T) {
			b := newBook(t)
			b.redefine(t, tt.change)
			if d := b.under(t, b.schema.Version, tt.op); d.Outcome.Code != tt.code || d.Outcome.Kind != crm.Rejected {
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
			if !strings.Contains(n.Value(crm.AttentionOps).Str()+n.Value(crm.AttentionResolved).Str(), tt.note) || n.Value(crm.AttentionMessage).IsNull() {
				t.Errorf("the note is %+v", n)
			}
			if open := n.Value(crm.AttentionStatus).Str() == "open"; open != (tt.outcome == crm.Parked) {
				t.Errorf("the note is %s", n.Value(crm.AttentionStatus).Str())
			}
		})
	}
}

// TestLeaveStage moves a record out of a stage that is no option any more.
func TestLeaveStage(t *testing.T) {
	b := newBook(t)
	b.decide(t, 1, crm.NewHLC(1), crm.Op{Kind: crm.OpCreate, Entity: 16, Record: rid(1), Cells: []crm.Input{{Field: 16, Value: crm.TextValue("Acme")}}},
		crm.Op{Kind: crm.OpCreate, Entity: 19, Record: rid(2), Cells: []crm.Input{{Field: 16, Value: crm.LinkValue(rid(1))}, {Field: 17, Value: crm.ChoiceValue("draft")}}})
	list := testEntities()
	f := named(list[2], "status")
	f.Options, f.Moves = f.Options[1:], f.Moves[1:]
	var err error
	if b.schema, err = crm.NewSchema(2, list...); err != nil {
		t.Fatal(err)
	}
	move := crm.Op{Kind: crm.OpPatch, Entity: 19, Record: rid(2), Seen: crm.Token{Rev: b.rev}, Cells: []crm.Input{{Field: 17, Value: crm.ChoiceValue("shipped")}}}
	if d := b.under(t, 2, move); d.Outcome.Kind != crm.Accepted {
		t.Errorf("%+v", d.Outcome)
	}
}
