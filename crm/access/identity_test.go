package access_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// create creates a record without a permission check.
func (fx *fixture) create(entity, name string, in fields) {
	fx.Helper()
	fx.assertAccepted(fx.editAs("cluster", "create", entity, name, in))
}

// stored returns the named record, or nil.
func (fx *fixture) stored(entity, name string) (r *crm.Record) {
	fx.Helper()
	fx.withScope("cluster", func(tx *store.Tx, _ *access.Scope) (err error) {
		r, err = tx.Record(tx.Schema().Entity(entity).ID, recordID(name))
		return err
	})
	return r
}

// assertReads checks whether the actor can read the named record.
func (fx *fixture) assertReads(actor, entity, name string, want bool) {
	fx.Helper()
	r := fx.stored(entity, name)
	fx.withScope(actor, func(_ *store.Tx, s *access.Scope) error {
		got, err := s.May(access.Read, r)
		if got != want {
			fx.Errorf("%s reads %s %q: %v, want %v", actor, entity, name, got, want)
		}
		return err
	})
}

func TestReusedID_GivesNoAccessThroughParent(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "theirs", fields{"name": "Theirs", "owner": link("rival")})
	fx.create("contact", "target", fields{"last_name": "Target", "account": link("theirs")})
	fx.assertAccepted(fx.editAs("sales", "create", "opportunity", "theirs", fields{"name": "Decoy"}))
	fx.assertAccepted(fx.editAs("sales", "create", "opportunity_line", "line", fields{"opportunity": link("theirs"), "quantity": "1"}))

	out := fx.decide("sales@example.com", 0, fx.op("patch", "opportunity_line", "line", fields{"description": "x"}), fx.op("delete", "contact", "target", nil))
	fx.assertRefused(out, "rejected forbidden", "delete")
}

func TestReusedID_GivesNoAccessThroughShare(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "theirs", fields{"name": "Theirs", "owner": link("rival")})
	fx.assertAccepted(fx.editAs("mate", "create", "opportunity", "theirs", fields{"name": "Decoy"}))
	share := fields{"entity": "opportunity", "record": link("theirs"), "user": link("sales"), "edit": true}
	fx.assertAccepted(fx.editAs("mate", "create", "share", "share", share))

	fx.assertRefused(fx.editAs("sales", "patch", "account", "theirs", fields{"name": "Mine"}), "rejected forbidden", "edit")
}

func TestReusedID_OfUserOrCustomer(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "sales", fields{"name": "Has the ID of a user", "owner": link("rival")})
	fx.assertRefused(fx.editAs("sales", "patch", "account", "sales", fields{"name": "Mine"}), "rejected forbidden", "edit")

	fx.create("account", "acme", fields{"name": "Acme"})
	fx.create("contact", "ana", fields{"last_name": "Ana", "account": link("acme")})
	for _, name := range []string{"ana", "acme"} {
		fx.create("order", name, fields{"account": link("sales"), "order_date": "2026-11-20", "status": "confirmed"})
		fx.assertReads(access.CustomerActor(recordID("ana")), "order", name, false)
	}
}

// Records belong to their root by its ID alone, so a second root with that ID would take them along when it
// moves.
func TestReusedID_OfRootIsRefused(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "theirs", fields{"name": "Theirs", "territory": "oslo"})
	got := fx.editAs("sales", "create", "lead", "theirs", fields{"last_name": "Decoy", "company": "Decoy"})
	fx.assertRefused(got, "rejected already_exists", "already exists")
}

func TestReusedID_RecordMovesWithItsAccount(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "acme", fields{"name": "Acme"})
	fx.assertRefused(fx.editAs("cluster", "create", "contact", "acme", fields{"last_name": "Decoy", "account": link("acme")}), "rejected invalid", "same ID")
	fx.create("case", "case", fields{"subject": "Broken", "account": link("acme")})
	fx.create("message", "case", fields{"body": "Has the ID of the case", "case": link("case")})

	fx.assertAccepted(fx.editAs("cluster", "patch", "account", "acme", fields{"territory": "oslo"}))
	for _, entity := range []string{"case", "message"} {
		if got, want := fx.stored(entity, "case").Territory, fx.stored("account", "acme").Territory; got != want {
			t.Errorf("the %s is in territory %d, and its account in %d", entity, got, want)
		}
	}
	fx.assertAccepted(fx.editAs("cluster", "delete", "case", "case", nil))
	if !fx.stored("message", "case").Deleted {
		t.Error("the message was not deleted with its case")
	}
}

// A merge record holds all values of the merged record, and follows its survivor.
func TestReusedID_DoesNotMoveMergeRecords(t *testing.T) {
	fx := newFixture(t)
	fx.create("account", "mine", fields{"name": "Mine"})
	for _, name := range []string{"theirs", "duplicate"} {
		fx.create("account", name, fields{"name": name, "territory": "oslo"})
	}
	theirs := fx.stored("account", "theirs")
	fx.assertAccepted(fx.decide("cluster", 0, crm.MergeOp(theirs.Entity, recordID("duplicate"), theirs.ID, crm.Version{Rev: crm.Pending})))
	fx.atLisbon()
	fx.create("contact", "theirs", fields{"last_name": "Decoy"})
	for _, r := range fx.try(crm.Mutation{Ops: []crm.Op{fx.op("patch", "contact", "theirs", fields{"account": link("mine")})}}).Writes {
		if r.Entity == crm.EntityMerge {
			t.Errorf("the merge record moved to territory %d", r.Territory)
		}
	}
}

func TestCustomer_FollowsOwnAccount(t *testing.T) {
	fx := newFixture(t)
	ana := access.CustomerActor(recordID("ana"))
	for _, account := range []string{"acme", "globex"} {
		fx.create("account", account, fields{"name": account})
	}
	fx.create("contact", "ana", fields{"last_name": "Ana", "account": link("acme"), "portal": true})
	for _, account := range []string{"acme", "globex"} {
		with := func(in fields) fields { in["account"], in["contact"] = link(account), link("ana"); return in }
		fx.create("order", account+" order", with(fields{"order_date": "2026-11-20", "status": "confirmed"}))
		fx.create("shipment", account+" shipment", fields{"order": link(account + " order")})
		fx.create("invoice", account+" invoice", with(fields{"invoice_date": "2026-11-20", "status": "issued"}))
		fx.create("case", account+" case", with(fields{"subject": "Broken"}))
		fx.create("message", account+" message", fields{"case": link(account + " case"), "body": "Hello"})
		fx.create("feedback", account+" feedback", with(fields{"kind": "nps", "score": 9, "given_at": "2026-11-20T10:00:00Z"}))
	}
	assertReadsOnly := func(own string) {
		t.Helper()
		for _, account := range []string{"acme", "globex"} {
			fx.assertReads(ana, "account", account, account == own)
			for _, entity := range []string{"order", "shipment", "invoice", "case", "message", "feedback"} {
				fx.assertReads(ana, entity, account+" "+entity, account == own)
			}
		}
	}
	assertReadsOnly("acme")
	fx.assertAccepted(fx.editAs("cluster", "patch", "contact", "ana", fields{"account": link("globex")}))
	assertReadsOnly("globex")
	fx.assertAccepted(fx.editAs("cluster", "patch", "contact", "ana", fields{"account": nil}))
	assertReadsOnly("")
}

func TestCustomer_MergeKeepsPortalAccessWithinAccount(t *testing.T) {
	fx := newFixture(t)
	for _, account := range []string{"acme", "globex"} {
		fx.create("account", account, fields{"name": account})
	}
	for account, want := range map[string]bool{"acme": true, "globex": false} {
		source, survivor := "source for "+account, "survivor at "+account
		fx.create("contact", source, fields{"last_name": "Ana", "account": link("acme"), "email": "ana@acme.example", "portal": true})
		fx.create("contact", survivor, fields{"last_name": "Ana", "account": link(account)})
		entity := fx.stored("contact", source).Entity
		merge := crm.MergeOp(entity, recordID(source), recordID(survivor), crm.Version{Rev: crm.Pending})
		fx.assertAccepted(fx.decide("cluster", 0, merge))
		portal := fx.op("patch", "contact", survivor, fields{"portal": true}).Cells[0].Field
		if got := fx.stored("contact", survivor).Value(portal).Bool(); got != want {
			t.Errorf("%s has portal access: %v, want %v", survivor, got, want)
		}
	}
}
