package access_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// ownerOf returns the ID of the record's owner, or "".
func (fx *fixture) ownerOf(entity string, id crm.RecordID) (owner string) {
	fx.Helper()
	err := fx.db.View(func(tx *store.Tx) error {
		e := tx.Schema().Entity(entity)
		r, err := tx.Record(e.ID, id)
		if r != nil {
			owner = r.Value(e.Field("owner").ID).String()
		}
		return err
	})
	if err != nil {
		fx.Fatal(err)
	}
	return owner
}

// A user can edit the record that they created, even under an account that belongs to another team.
func TestCreatorOwnsNewRecord(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "theirs", fields{"name": "Theirs", "territory": "lisbon", "owner": link("rival")}))
	fx.assertAccepted(fx.editAs("cluster", "create", "queue", "support", fields{"name": "Support"}))
	account, at := link("theirs"), "2026-11-20T10:00:00Z"
	for _, c := range []struct {
		user, entity, name string
		in                 fields
		owner              string
	}{
		{"sales", "opportunity", "deal", fields{"name": "Deal", "account": account}, "sales"},
		{"sales", "activity", "task", fields{"kind": "task", "at": at, "account": account, "due_date": "2026-11-20", "repeat": "daily"}, "sales"},
		{"sales", "case", "complaint", fields{"subject": "Late", "number": "C-1", "account": account}, "sales"},
		{"sales", "contact", "given", fields{"last_name": "Reis", "owner": link("mate"), "account": account}, "mate"},
		{"sales", "order", "order", fields{"account": account, "number": "O-1", "order_date": "2026-11-20"}, "sales"},
		{"sales", "order_line", "line", fields{"order": link("order"), "quantity": 1}, ""},
		{"shipping", "shipment", "parcel", fields{"order": link("order")}, "shipping"},
		{"billing", "activity", "call", fields{"kind": "call", "at": at, "account": account}, "billing"},
		{"service", "case", "queued", fields{"subject": "Torn", "number": "C-2", "account": account, "queue": link("support")}, ""},
		{"manager", "lead", "lead", fields{"last_name": "Costa", "territory": "lisbon"}, "manager"},
		{"admin", "user", "new user", fields{"name": "New", "email": "new@example.com"}, ""},
		{"cluster", "contact", "by the system", fields{"last_name": "Silva", "account": account}, ""},
	} {
		fx.assertAccepted(fx.editAs(c.user, "create", c.entity, c.name, c.in))
		want := ""
		if c.owner != "" {
			want = link(c.owner)
		}
		if got := fx.ownerOf(c.entity, recordID(c.name)); got != want {
			t.Errorf("%s: the owner is %q, want %q", c.name, got, c.owner)
		}
		fx.assertAccepted(fx.editAs(c.user, "patch", c.entity, c.name, fields{"external_id": c.name}))
	}

	fx.assertAccepted(fx.editAs("mate", "patch", "activity", "task", fields{"done": true}))
	if got := fx.ownerOf("activity", recordID("task").Derive("next")); got != link("sales") {
		t.Errorf("the next occurrence belongs to %q, want the owner of the series", got)
	}
	fx.assertAccepted(fx.editAs("manager", "patch", "lead", "lead", fields{"owner": nil}))
	if got := fx.ownerOf("lead", recordID("lead")); got != "" {
		t.Errorf("a cleared owner became %q", got)
	}
}
