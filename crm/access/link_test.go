package access_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/store"
)

// newLinkFixture returns a fixture with an account, a contact, an order and an order line in each territory.
func newLinkFixture(t *testing.T) *fixture {
	fx := newFixture(t)
	for _, city := range []string{"lisbon", "oslo"} {
		fx.create("account", city, fields{"name": "Secret of " + city, "territory": city, "owner": link("sales"), "external_id": city})
		fx.create("contact", city+" contact", fields{"last_name": city, "account": link(city)})
		fx.create("order", city+" order", fields{"account": link(city), "order_date": "2026-11-20", "status": "confirmed"})
		fx.create("order_line", city+" line", fields{"order": link(city + " order"), "quantity": "5"})
	}
	fx.assertAccepted(fx.editAs("cluster", "patch", "account", "oslo", fields{"owner": link("rival")}))
	return fx
}

// atLisbon makes the following edits come from a branch that holds only the territory lisbon.
func (fx *fixture) atLisbon() {
	fx.env.AtMaster, fx.env.Site = false, "lisbon"
	fx.env.Writable = func(t crm.TerritoryID) bool { return t == crm.Shared || t == crm.FirstTerritory }
}

// try returns the decision on a mutation from a node that has all earlier edits, and stores nothing.
func (fx *fixture) try(m crm.Mutation) (dec crm.Decision) {
	fx.Helper()
	err := fx.db.View(func(tx *store.Tx) (err error) {
		if m.KnownRev, err = tx.Rev(); err != nil {
			return err
		}
		env := fx.env
		m.Node, m.Seq, m.Actor, env.Rev, env.HLC = 2, 1, "cluster", m.KnownRev+1, crm.NewHLC(1e9)
		dec, err = decide.Decide(tx, &m, env)
		return err
	})
	if err != nil {
		fx.Fatal(err)
	}
	return dec
}

func TestLink_HiddenTargetIsLikeMissing(t *testing.T) {
	fx := newLinkFixture(t)
	for field, target := range map[string]string{"account": "oslo", "contact": "oslo contact", "order": "oslo order"} {
		for _, target := range []string{target, "missing"} {
			out := fx.editAs("sales", "create", "activity", field+target, fields{"subject": "Call", "at": "2026-11-20T10:00:00Z", field: link(target)})
			if want := field + ": no record " + link(target); out.Code != crm.CodeNotFound || out.Message != want {
				t.Errorf("link to %s: %v %q, want not_found %q", target, out.Kind, out.Message, want)
			}
		}
	}
}

func TestLink_ExistingHiddenTargetIsKept(t *testing.T) {
	fx := newLinkFixture(t)
	fx.create("quote", "quote", fields{"quote_date": "2026-11-20", "account": link("lisbon"), "contact": link("oslo contact")})
	fx.atLisbon()
	fx.assertAccepted(fx.editAs("sales", "patch", "quote", "quote", fields{"contact": link("oslo contact"), "description": "Edited"}))
	converted := fields{"account": link("lisbon"), "contact": link("oslo contact"), "order_date": "2026-11-20", "quote": link("quote")}
	fx.assertAccepted(fx.editAs("sales", "create", "order", "converted", converted))
}

func TestLink_BranchCannotReachOtherTerritory(t *testing.T) {
	fx := newLinkFixture(t)
	fx.create("shipment", "shipment", fields{"order": link("lisbon order"), "status": "in_transit"})
	fx.create("invoice", "oslo invoice", fields{"account": link("oslo"), "invoice_date": "2026-11-20"})
	fx.create("account", "merged", fields{"name": "Merged"})
	account := fx.stored("account", "oslo").Entity
	merge := func(from, into string) crm.Op {
		return crm.MergeOp(account, recordID(from), recordID(into), crm.Version{Rev: crm.Pending})
	}
	fx.assertAccepted(fx.decide("cluster", 0, merge("merged", "lisbon")))
	fx.atLisbon()
	optedOut := fields{"last_name": "X", "company": "X", "converted_contact": link("oslo contact"), "do_not_call": true}
	for name, op := range map[string]crm.Op{
		"shipped quantity": fx.op("create", "shipment_line", "new", fields{"shipment": link("shipment"), "order_line": link("oslo line"), "quantity": "1"}),
		"payment":          fx.op("create", "payment", "new", fields{"invoice": link("oslo invoice"), "amount": "1.00 EUR", "payment_date": "2026-11-20"}),
		"inherited terms":  fx.op("create", "invoice", "new", fields{"account": link("lisbon"), "order": link("oslo order"), "invoice_date": "2026-11-20"}),
		"opt-out":          fx.op("create", "lead", "new", optedOut),
		"share":            fx.op("create", "share", "new", fields{"entity": "account", "record": link("oslo"), "user": link("sales")}),
		"file":             fx.op("create", "file", "new", fields{"entity": "account", "record": link("oslo"), "name": "a.pdf", "size": 1}),
		"unique value":     fx.op("create", "account", "new", fields{"name": "X", "external_id": "oslo"}),
		"second merge":     merge("merged", "oslo"),
	} {
		dec := fx.try(crm.Mutation{Ops: []crm.Op{op}})
		message := dec.Outcome.Message
		leaksID := name == "unique value" && strings.Contains(message, link("oslo"))
		if dec.Outcome.Kind != crm.Rejected || strings.Contains(message, "Secret") || leaksID {
			t.Errorf("%s: %v %q, want a rejection that does not describe the record", name, dec.Outcome.Kind, message)
		}
	}
}

func TestLink_BranchCannotTestValuesOfOtherTerritory(t *testing.T) {
	fx := newLinkFixture(t)
	fx.assertRefused(fx.editAs("cluster", "patch", "account", "missing", fields{"name": "X"}), "rejected deleted", "")
	var item *crm.Record
	if err := fx.db.View(func(tx *store.Tx) (err error) {
		for item, err = range tx.Scan(crm.EntityReview) {
			break
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	closing := crm.Op{
		Kind:        crm.OpPatch,
		Entity:      item.Entity,
		Record:      item.ID,
		BaseVersion: crm.Version{Rev: crm.Pending},
		Cells:       []crm.Input{{Field: crm.ReviewStatus, Value: crm.ChoiceValue("dismissed")}},
	}
	fx.assertAccepted(fx.decide("cluster", 0, closing))
	fx.atLisbon()
	outcomes := func(guess string) [2]crm.Outcome {
		op := fx.op("patch", "account", "oslo", fields{"name": guess})
		rename := fx.op("patch", "account", "lisbon", fields{"name": "X"})
		equalsGuess := crm.Guard{
			Kind:   crm.GuardEquals,
			Entity: op.Entity,
			Record: op.Record,
			Field:  op.Cells[0].Field,
			Value:  op.Cells[0].Value,
		}
		return [2]crm.Outcome{
			fx.try(crm.Mutation{Ops: []crm.Op{rename}, Guards: []crm.Guard{equalsGuess}}).Outcome,
			fx.try(crm.Mutation{Ops: []crm.Op{op, closing}, Guards: []crm.Guard{{Kind: crm.GuardExists, Entity: item.Entity, Record: item.ID}}}).Outcome,
		}
	}
	if right, wrong := outcomes("Secret of oslo"), outcomes("Wrong"); right != wrong {
		t.Errorf("the right value gives %v, and a wrong one %v", right, wrong)
	}
}

// An edit that was made before its target moved away waits in the review queue of the target's account.
func TestLink_TargetMovedAway(t *testing.T) {
	fx := newLinkFixture(t)
	fx.atLisbon()
	op := fx.op("create", "activity", "call", fields{"subject": "Call", "at": "2026-11-20T10:00:00Z", "contact": link("oslo contact")})
	if dec := fx.try(crm.Mutation{Ops: []crm.Op{op}}); dec.Outcome.Code != crm.CodeNotFound {
		t.Errorf("a branch that knew of the move got %v %q, want not_found", dec.Outcome.Kind, dec.Outcome.Message)
	}
	fx.assertRefused(fx.decide("cluster", 0, op), "rejected territory", "")
	err := fx.db.View(func(tx *store.Tx) error {
		for item, err := range tx.Under(recordID("oslo")) {
			if err != nil || strings.Contains(item.Value(crm.ReviewOps).Str(), "Call") {
				return err
			}
		}
		t.Error("the account has no review item with the edit")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
