package access_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

func TestClosingAReviewItemNeedsEdit(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("sales", "create", "account", "acme", fields{"name": "Acme"}))
	fx.assertAccepted(fx.editAs("sales", "create", "order", "order", fields{"account": link("acme"), "order_date": "2026-11-20"}))
	line := fields{"order": link("order"), "line_number": 1, "quantity": "1", "unit_price": "100 EUR"}
	fx.assertAccepted(fx.editAs("sales", "create", "order_line", "line", line))
	invoice := fields{"account": link("acme"), "invoice_date": "2026-11-20", "owner": link("sales")}
	fx.assertAccepted(fx.editAs("billing", "create", "invoice", "invoice", invoice))
	fx.assertAccepted(fx.editAs("billing", "create", "payment", "payment", fields{"account": link("acme"), "payment_date": "2026-11-20", "amount": "1 EUR"}))
	for _, c := range []struct {
		kind, entity, record, field, author string
		related                             []string
		want                                []string
	}{
		{"collision", "order", "order", "", "sales", []string{"invoice:" + link("invoice"), "order_line:" + link("line")}, []string{"manager", "billing"}},
		{"collision", "order", "order", "", "billing", []string{"order_line:" + link("line")}, []string{"manager", "sales"}},
		{"collision", "invoice", "invoice", "", "sales", nil, []string{"manager", "billing"}},
		{"conflict", "payment", "payment", "amount", "sales", nil, []string{"manager", "billing"}},
		{"conflict", "account", "acme", "name", "billing", nil, []string{"manager", "sales", "billing"}},
		{"conflict", "account", "acme", "credit_limit", "billing", nil, []string{"manager", "billing"}},
		{"rejected", "invoice", "never created", "", "shipping", nil, []string{"manager", "billing", "shipping"}},
		{"notice", "account", "acme", "", "auditor", nil, []string{"auditor"}},
	} {
		item := &crm.Record{Entity: crm.EntityReview, ID: recordID("item"), Territory: crm.FirstTerritory}
		for f, v := range map[crm.FieldID]crm.Value{
			crm.ReviewKind:    crm.ChoiceValue(c.kind),
			crm.ReviewStatus:  crm.ChoiceValue("open"),
			crm.ReviewEntity:  crm.TextValue(c.entity),
			crm.ReviewRecord:  crm.TextValue(link(c.record)),
			crm.ReviewField:   crm.TextValue(c.field),
			crm.ReviewActor:   crm.TextValue(c.author + "@example.com"),
			crm.ReviewRelated: crm.ChoicesValue(c.related...),
		} {
			if !v.IsNull() {
				item.SetCell(crm.Cell{Field: f, Value: v, Elems: crm.ElemStamps(v, crm.Stamp{})})
			}
		}
		var got []string
		for _, user := range []string{"manager", "sales", "billing", "shipping", "auditor"} {
			if err := fx.db.Update(func(tx *store.Tx) error { return tx.Put(item) }); err != nil {
				t.Fatal(err)
			}
			closing := crm.Op{
				Kind:        crm.OpPatch,
				Entity:      item.Entity,
				Record:      item.ID,
				BaseVersion: crm.Version{Rev: crm.Pending},
				Cells:       []crm.Input{{Field: crm.ReviewStatus, Value: crm.ChoiceValue("dismissed")}},
			}
			var precheck error
			fx.withScope(user+"@example.com", func(_ *store.Tx, s *access.Scope) error { precheck = s.PrecheckOps([]crm.Op{closing}); return nil })
			if out := fx.decide(user+"@example.com", 0, closing); precheck == nil {
				fx.assertAccepted(out)
				got = append(got, user)
			} else {
				fx.assertRefused(out, "rejected forbidden", "cannot close it")
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s of %s %s %v: %v may close it, want %v", c.kind, c.entity, c.field, c.related, got, c.want)
		}
	}
}

func TestHeldFileFollowsItsHeldRecord(t *testing.T) {
	fx := newFixture(t)
	file := `"entity":"file","record":"` + link("photo") + `"`
	cause := crm.Value{}
	for _, ops := range []string{
		`[{"op":"create",` + file + `,"fields":{"entity":"invoice","record":"` + link("held") + `","name":"a.png","size":1}}]`,
		`[{"op":"patch",` + file + `,"fields":{"sha256":"00"}}]`,
	} {
		item := &crm.Record{Entity: crm.EntityReview, ID: recordID(ops[:12]), Territory: crm.FirstTerritory}
		for f, v := range map[crm.FieldID]crm.Value{
			crm.ReviewKind:      crm.ChoiceValue("rejected"),
			crm.ReviewStatus:    crm.ChoiceValue("open"),
			crm.ReviewEntity:    crm.TextValue("file"),
			crm.ReviewRecord:    crm.TextValue(link("photo")),
			crm.ReviewActor:     crm.TextValue("shipping@example.com"),
			crm.ReviewOps:       crm.TextValue(ops),
			crm.ReviewDependsOn: cause,
		} {
			if !v.IsNull() {
				item.SetCell(crm.Cell{Field: f, Value: v, Elems: crm.ElemStamps(v, crm.Stamp{})})
			}
		}
		if err := fx.db.Update(func(tx *store.Tx) error { return tx.Put(item) }); err != nil {
			t.Fatal(err)
		}
		cause = crm.LinkValue(item.ID)
		closing := crm.Op{Kind: crm.OpPatch, Entity: item.Entity, Record: item.ID, BaseVersion: crm.Version{Rev: crm.Pending},
			Cells: []crm.Input{{Field: crm.ReviewStatus, Value: crm.ChoiceValue("dismissed")}}}
		for user, want := range map[string]bool{"manager": true, "sales": false} {
			var err error
			fx.withScope(user+"@example.com", func(_ *store.Tx, s *access.Scope) error { err = s.PrecheckOps([]crm.Op{closing}); return nil })
			if (err == nil) != want {
				t.Errorf("%s closes %s: got %v, want allowed = %t", user, ops, err, want)
			}
		}
	}
}
