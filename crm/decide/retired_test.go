package decide_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// decideWithSchema decides ops whose author had the given schema version.
func (view *memView) decideWithSchema(tb testing.TB, schema crm.Rev, ops ...crm.Op) crm.Decision {
	tb.Helper()
	view.lastSeq[2]++
	view.rev++
	m := &crm.Mutation{Node: 2, Incarnation: 1, Seq: view.lastSeq[2], HLC: crm.NewHLC(int64(view.rev) * 1000), Actor: "ana", Schema: schema, Ops: ops}
	d, err := decide.Decide(view, m, decide.Env{Business: noopBusiness{}, Rev: view.rev, HLC: m.HLC, Home: north})
	if err != nil {
		tb.Fatal(err)
	}
	for _, w := range d.Writes {
		view.records[w.ID] = w
	}
	return d
}

// redefine installs a new schema version with a changed account entity.
func (view *memView) redefine(tb testing.TB, change func(e *crm.Entity)) {
	tb.Helper()
	list := testEntities()
	change(list[0])
	s, err := crm.NewSchema(view.schema.Version+1, list...)
	if err != nil {
		tb.Fatal(err)
	}
	view.schema = s
}

// TestOutdated decides edits made under an old schema: valid values apply and invalid ones are parked. The
// same edit under the current schema is rejected.
func TestOutdated(t *testing.T) {
	account := func(cells ...crm.Input) crm.Op {
		return crm.Op{Kind: crm.OpCreate, Entity: 16, Record: rid(1), Cells: cells}
	}
	name := crm.Input{Field: 16, Value: crm.TextValue("Acme")}
	for _, tt := range []struct {
		desc     string
		change   func(*crm.Entity)
		op       crm.Op
		code     crm.Code // expected under the current schema
		outcome  crm.OutcomeKind
		check    func(*crm.Record) bool
		wantText string // expected in the review item's ops or resolution
	}{
		{"an option is gone", func(e *crm.Entity) { fieldByName(e, "rating").Options = []crm.Option{{Value: "warm"}} },
			account(name, crm.Input{Field: 23, Value: crm.ChoiceValue("hot")}),
			crm.CodeInvalid, crm.Parked, func(r *crm.Record) bool { return r.Value(23).Str() == "warm" }, `{"rating":"hot"}`},
		{"a member of a set is gone", func(e *crm.Entity) { fieldByName(e, "tags").Options = []crm.Option{{Value: "vip"}} },
			account(name, crm.Input{Field: 19, Value: crm.ChoicesValue("vip", "old")}),
			crm.CodeInvalid, crm.Parked, func(r *crm.Record) bool { return r.Value(19).String() == "vip" }, `"op":"set-add"`},
		{"a field is read-only", func(e *crm.Entity) { fieldByName(e, "phone").ReadOnly = true },
			account(name, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000")}),
			crm.CodeReadOnly, crm.Parked, func(r *crm.Record) bool { return r.Value(18).IsNull() }, `{"phone":"+351 21 000"}`},
		{"a field is required", func(e *crm.Entity) { fieldByName(e, "phone").Required = true }, account(name),
			crm.CodeRequired, crm.Accepted, func(r *crm.Record) bool { return r.Value(18).IsNull() }, ""},
		{"a field is retired", func(e *crm.Entity) { fieldByName(e, "phone").Retired = true },
			account(name, crm.Input{Field: 18, Value: crm.PhoneValue("+351 21 000")}),
			crm.CodeRetired, crm.Merged, func(r *crm.Record) bool { return r.Value(18).Str() == "+351 21 000" }, "keep_current"},
		{"the entity is retired", func(e *crm.Entity) { e.Retired = true }, account(name),
			crm.CodeRetired, crm.Merged, func(r *crm.Record) bool { return !r.Deleted }, "keep_current"},
	} {
		t.Run(tt.desc, func(t *testing.T) {
			view := newMemView(t)
			view.redefine(t, tt.change)
			if d := view.decideWithSchema(t, view.schema.Version, tt.op); d.Outcome.Code != tt.code || d.Outcome.Kind != crm.Rejected {
				t.Errorf("current schema: %+v", d.Outcome)
			}
			d := view.decideWithSchema(t, view.schema.Version-1, tt.op)
			r := view.records[rid(1)]
			if d.Outcome.Kind != tt.outcome || r == nil || !tt.check(r) {
				t.Fatalf("old schema: %+v, record %+v", d.Outcome, r)
			}
			if len(d.Writes) != 1+min(len(tt.wantText), 1) {
				t.Fatalf("unexpected number of writes: %d", len(d.Writes))
			}
			if tt.wantText == "" {
				return
			}
			n := d.Writes[1]
			if !strings.Contains(n.Value(crm.ReviewOps).Str()+n.Value(crm.ReviewResolution).Str(), tt.wantText) || n.Value(crm.ReviewMessage).IsNull() {
				t.Errorf("the review item is %+v", n)
			}
			if open := n.Value(crm.ReviewStatus).Str() == "open"; open != (tt.outcome == crm.Parked) {
				t.Errorf("the review item is %s", n.Value(crm.ReviewStatus).Str())
			}
		})
	}
}

// TestLeaveStage moves a record out of a stage that is no longer an option.
func TestLeaveStage(t *testing.T) {
	view := newMemView(t)
	accountCells := []crm.Input{{Field: 16, Value: crm.TextValue("Acme")}}
	orderCells := []crm.Input{{Field: 16, Value: crm.LinkValue(rid(1))}, {Field: 17, Value: crm.ChoiceValue("draft")}}
	view.decide(t, 1, crm.NewHLC(1),
		crm.Op{Kind: crm.OpCreate, Entity: 16, Record: rid(1), Cells: accountCells},
		crm.Op{Kind: crm.OpCreate, Entity: 19, Record: rid(2), Cells: orderCells})
	list := testEntities()
	f := fieldByName(list[2], "status")
	f.Options, f.Moves = f.Options[1:], f.Moves[1:]
	var err error
	if view.schema, err = crm.NewSchema(2, list...); err != nil {
		t.Fatal(err)
	}
	shipped := []crm.Input{{Field: 17, Value: crm.ChoiceValue("shipped")}}
	move := crm.Op{Kind: crm.OpPatch, Entity: 19, Record: rid(2), BaseVersion: crm.Version{Rev: view.rev}, Cells: shipped}
	if d := view.decideWithSchema(t, 2, move); d.Outcome.Kind != crm.Accepted {
		t.Errorf("got %+v, want accepted", d.Outcome)
	}
}

func TestOutdated_DoesNotExcuseAnInvalidSystemRecord(t *testing.T) {
	view := newMemView(t)
	view.redefine(t, func(*crm.Entity) {})
	for code, extra := range map[crm.Code][]crm.Input{crm.CodeRequired: nil, crm.CodeInvalid: {txt(crm.PurgeSite, "oslo"), txt(crm.PurgeCount, "many")}} {
		cells := append(extra,
			crm.Input{Field: crm.PurgeNode, Value: crm.IntegerValue(2)},
			txt(crm.PurgeTerritory, "north"),
			crm.Input{Field: crm.PurgeRev, Value: crm.IntegerValue(1)})
		wantOutcome(t, view.decideWithSchema(t, view.schema.Version-1, create(crm.EntityPurge, rid(1), cells...)), crm.Rejected, code)
	}
}
