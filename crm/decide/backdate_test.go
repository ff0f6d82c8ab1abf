package decide

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestDecide_OnlyAMasterBackdatesANewRecord(t *testing.T) {
	const now = 5000
	at := func(ms int64) crm.Input { return crm.Input{Field: crm.FieldCreatedAt, Value: crm.InstantMillis(ms)} }
	master, replica := Env{HLC: crm.NewHLC(now), Home: north, AtMaster: true}, Env{HLC: crm.NewHLC(now), Home: north}
	view := newMemView(t)
	wantOutcome(t, view.decideIn(t, 1, master, create(16, rid(1), at(1000), txt(16, "Acme"))), crm.Accepted, "")
	if got := view.records[rid(1)].Value(crm.FieldCreatedAt).Int(); got != 1000 {
		t.Errorf("created_at is %d, want 1000", got)
	}
	for name, c := range map[string]struct {
		env Env
		op  crm.Op
	}{
		"replica": {replica, create(16, rid(2), at(1000), txt(16, "Acme"))},
		"future":  {master, create(16, rid(3), at(now+1), txt(16, "Acme"))},
		"null":    {master, create(16, rid(4), crm.Input{Field: crm.FieldCreatedAt}, txt(16, "Acme"))},
		"update":  {master, patch(16, rid(1), 1, at(500))},
	} {
		t.Run(name, func(t *testing.T) { wantOutcome(t, view.decideIn(t, 1, c.env, c.op), crm.Rejected, crm.CodeReadOnly) })
	}
}
