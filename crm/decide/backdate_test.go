package decide_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

func TestDecide_BackdatesOnlyNewRecords(t *testing.T) {
	const now = 5000
	at := func(ms int64) crm.Input { return crm.Input{Field: crm.FieldCreatedAt, Value: crm.InstantMillis(ms)} }
	env := decide.Env{HLC: crm.NewHLC(now), Home: north, Business: noopBusiness{}}
	view := newMemView(t)
	wantOutcome(t, view.decideIn(t, 1, env, create(16, rid(9), txt(16, "First"))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 1, env, create(16, rid(1), at(1000), txt(16, "Acme"))), crm.Accepted, "")
	wantOutcome(t, view.decideIn(t, 2, env, withBaseRev(create(16, rid(1), at(700), txt(16, "Acme")), 1)), crm.Accepted, "") // a concurrent import
	if c := view.records[rid(1)].Cell(crm.FieldCreatedAt); c.Value.Int() != 1000 || c.Stamp.HLC != env.HLC {
		t.Errorf("created_at is %d with the stamp %d, want 1000 with the time of the mutation", c.Value.Int(), c.Stamp.HLC.Millis())
	}
	for name, c := range map[string]struct {
		op   crm.Op
		want crm.Code
	}{
		"future": {create(16, rid(3), at(now+1), txt(16, "Acme")), crm.CodeInvalid},
		"null":   {create(16, rid(4), crm.Input{Field: crm.FieldCreatedAt}, txt(16, "Acme")), crm.CodeReadOnly},
		"update": {patch(16, rid(1), 2, at(500)), crm.CodeReadOnly},
		"system": {create(crm.EntityBreakGlass, rid(5), at(500)), crm.CodeReadOnly},
	} {
		t.Run(name, func(t *testing.T) { wantOutcome(t, view.decideIn(t, 1, env, c.op), crm.Rejected, c.want) })
	}
}

// A rejected import is applied again from the JSON form of its ops.
func TestParseOps_KeepsCreatedAt(t *testing.T) {
	schema := newMemView(t).schema
	formatted := crm.FormatOps(schema, []crm.Op{create(16, rid(1), crm.Input{Field: crm.FieldCreatedAt, Value: crm.InstantMillis(1000)})})
	formatted[0].ETag = ""
	ops, err := crm.ParseOps(schema, formatted)
	if err != nil || ops[0].Draft().Value(crm.FieldCreatedAt).Int() != 1000 {
		t.Errorf("got %+v, %v; want created_at 1000", ops, err)
	}
}
