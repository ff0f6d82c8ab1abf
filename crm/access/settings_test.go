package access_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// moveToLisbon makes the following edits come from the branch that holds the territory lisbon.
func (fx *fixture) moveToLisbon() {
	fx.env.AtMaster, fx.env.Site = false, "lisbon"
	fx.env.Writable = func(t crm.TerritoryID) bool { return t == crm.Shared || t == crm.FirstTerritory }
}

func (fx *fixture) merge(actor string, e crm.EntityID, source, survivor string) crm.Outcome {
	fx.Helper()
	return fx.decide(actor, 0, crm.MergeOp(e, recordID(source), recordID(survivor), crm.Version{Rev: crm.Pending}))
}

// addLetterheads creates a letterhead named after each site, and the company's, which is named "default".
func (fx *fixture) addLetterheads() {
	for name, site := range map[string]any{"lisbon": "lisbon", "oslo": "oslo", "default": nil} {
		fx.assertAccepted(fx.editAs("cluster", "create", "letterhead", name, fields{"name": name, "site": site}))
	}
}

func TestOf_NoRoleNoAccess(t *testing.T) {
	fx := newFixture(t)
	fx.addUser("novice", fields{})
	fx.addUser("imported", fields{"roles": []string{"Standard User"}})
	assertNoAccess := func(user string) {
		t.Helper()
		fx.withScope(user+"@example.com", func(_ *store.Tx, s *access.Scope) error {
			if s == nil || len(s.Schema().Entities) > 0 {
				t.Errorf("%s has access without a role", user)
			}
			return nil
		})
		fx.assertRefused(fx.editAs(user, "create", "account", "of "+user, fields{"name": "X", "territory": "lisbon"}), "rejected forbidden", "")
	}
	assertNoAccess("novice")
	assertNoAccess("imported")

	for _, req := range catalog.RoleRequests("cluster") {
		for i, op := range req.Ops {
			req.Ops[i] = crm.Op{Kind: crm.OpDelete, Entity: op.Entity, Record: op.Record, BaseVersion: crm.Version{Rev: crm.Pending}}
		}
		fx.assertAccepted(fx.decide("cluster", 0, req.Ops...))
	}
	assertNoAccess("sales")
}

func TestBranch_CannotChangeCompanySettings(t *testing.T) {
	fx := newFixture(t)
	rule := func(name string) fields {
		return fields{"name": name, "entity": "activity", "months": 1, "action": "delete", "active": true}
	}
	for _, name := range []string{"live", "other", "deleted", "merged"} {
		fx.assertAccepted(fx.editAs("cluster", "create", "retention_rule", name, rule(name)))
	}
	fx.assertAccepted(fx.editAs("cluster", "delete", "retention_rule", "deleted", nil))
	fx.assertAccepted(fx.merge("cluster", catalog.RetentionRule, "merged", "other"))

	fx.moveToLisbon()
	for _, actor := range []string{"cluster", "admin", "node-1", "admin@example.com", "data_protection@example.com", "manager@example.com"} {
		for _, op := range []crm.Op{
			fx.op("create", "retention_rule", "new", rule("new")),
			fx.op("fill", "retention_rule", "filled", rule("filled")),
			fx.op("patch", "retention_rule", "live", fields{"months": 2}),
			fx.op("patch", "retention_rule", "merged", fields{"months": 2}),
			fx.op("delete", "retention_rule", "live", nil),
			fx.op("restore", "retention_rule", "deleted", nil),
			fx.op("restore", "retention_rule", "merged", nil),
			crm.MergeOp(catalog.RetentionRule, recordID("live"), recordID("other"), crm.Version{Rev: crm.Pending}),
			fx.op("create", "pipeline", "pipeline", fields{"name": "Mine"}),
			fx.op("create", "file", "file", fields{"name": "a.txt", "size": 1, "entity": "retention_rule", "record": link("live")}),
		} {
			fx.assertRefused(fx.decide(actor, 0, op), "rejected forbidden", "at head office")
		}
	}
	fx.assertAccepted(fx.editAs("manager", "create", "product", "product", fields{"name": "Rope", "code": "R"}))
}

func TestSiteSettings_OwnSiteOnly(t *testing.T) {
	for name, c := range map[string]struct {
		user     string
		atBranch bool
	}{"branch token": {"cluster", true}, "manager at the branch": {"manager", true}, "manager at a master": {"manager", false}} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			fx.addLetterheads()
			// Neither owning a setting nor having it shared extends access to it.
			fx.assertAccepted(fx.editAs("cluster", "patch", "letterhead", "oslo", fields{"owner": link("manager")}))
			share := fields{"entity": "letterhead", "record": link("default"), "user": link("manager"), "edit": true}
			fx.assertAccepted(fx.editAs("cluster", "create", "share", "share", share))
			if c.atBranch {
				fx.moveToLisbon()
			}
			bank := fields{"bank_details": "PT50 0000"}
			for _, op := range []crm.Op{
				fx.op("patch", "letterhead", "oslo", bank),
				fx.op("patch", "letterhead", "default", bank),
				fx.op("patch", "letterhead", "oslo", fields{"site": "lisbon"}),
				fx.op("patch", "letterhead", "lisbon", fields{"site": "oslo"}),
				fx.op("patch", "letterhead", "lisbon", fields{"site": nil}),
				fx.op("create", "letterhead", "second", fields{"name": "Second", "site": "oslo"}),
				fx.op("create", "letterhead", "third", fields{"name": "Third"}),
				fx.op("delete", "letterhead", "oslo", nil),
				crm.MergeOp(catalog.Letterhead, recordID("lisbon"), recordID("oslo"), crm.Version{Rev: crm.Pending}),
				crm.MergeOp(catalog.Letterhead, recordID("default"), recordID("lisbon"), crm.Version{Rev: crm.Pending}),
			} {
				actor := map[string]string{"cluster": "cluster", "manager": "manager@example.com"}[c.user]
				fx.assertRefused(fx.decide(actor, 0, op), "rejected forbidden", "head office")
			}
			fx.assertAccepted(fx.editAs(c.user, "patch", "letterhead", "lisbon", bank))
			fx.assertAccepted(fx.editAs(c.user, "delete", "letterhead", "lisbon", nil))
			fx.assertAccepted(fx.editAs(c.user, "create", "letterhead", "new", fields{"name": "New", "site": "Lisbon"}))
		})
	}
}

func TestWildcard_ReadsSettingsButCannotChangeThem(t *testing.T) {
	fx := newFixture(t)
	fx.addLetterheads()
	wildcard := fields{"role": "wide", "entity": "*", "read": "all", "create": "all", "edit": "all", "delete": "all"}
	fx.assertAccepted(fx.editAs("admin", "create", "permission", "wide", wildcard))
	fx.addUser("wide", fields{"roles": []string{"wide"}})
	rule := fields{"name": "Tidy", "entity": "activity", "months": 1, "action": "delete"}
	for _, user := range []string{"wide", "manager"} {
		fx.assertRefused(fx.editAs(user, "create", "retention_rule", "rule of "+user, rule), "rejected forbidden", "create records of retention_rule")
		fx.assertRefused(fx.editAs(user, "patch", "user", "sales", fields{"name": "X"}), "rejected forbidden", "edit records of user")
	}
	fx.assertRefused(fx.editAs("wide", "patch", "letterhead", "lisbon", fields{"footer": "X"}), "rejected forbidden", "edit records of letterhead")
	fx.assertAccepted(fx.editAs("data_protection", "create", "retention_rule", "rule", rule))
	fx.withScope("sales@example.com", func(tx *store.Tx, s *access.Scope) error {
		r, err := tx.Record(catalog.Letterhead, recordID("default"))
		if err != nil {
			return err
		}
		ok, err := s.May(access.Read, r)
		if !ok || s.Schema().Entity("pipeline") == nil {
			t.Error("sales cannot read the letterhead and the pipelines")
		}
		return err
	})
}

// A merge redirects every link to the merged record, so it changes records that its op does not name.
func TestMerge_StaysInScope(t *testing.T) {
	fx := newFixture(t)
	for _, name := range []string{"allocated", "sold in oslo", "unused", "survivor"} {
		fx.assertAccepted(fx.editAs("cluster", "create", "product", name, fields{"name": name, "code": name}))
	}
	allocation := fx.op("create", "allocation", "", fields{"site": "oslo", "product": link("allocated"), "granted": "5"})
	allocation.Record = derive.AllocationID("oslo", recordID("allocated"))
	fx.assertAccepted(fx.decide("cluster", 0, allocation))
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo"}))
	fx.assertAccepted(fx.editAs("cluster", "create", "case", "case", fields{"subject": "Broken", "account": link("far"), "product": link("sold in oslo")}))

	fx.assertRefused(fx.merge("manager@example.com", catalog.Product, "allocated", "survivor"), "rejected forbidden", "allocation")
	fx.moveToLisbon()
	fx.assertRefused(fx.merge("cluster", catalog.Product, "allocated", "survivor"), "rejected forbidden", "at head office")
	fx.assertRefused(fx.merge("cluster", catalog.Product, "sold in oslo", "survivor"), "rejected forbidden", "at head office")
	fx.assertAccepted(fx.merge("cluster", catalog.Product, "unused", "survivor"))
}

func TestBranch_CannotErase(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo"}))
	erasure := fields{"records": []string{"account:" + link("far")}, "requested_at": "2026-11-20T00:00:00Z"}
	fx.moveToLisbon()
	for _, verb := range []string{"create", "fill"} {
		fx.assertRefused(fx.editAs("cluster", verb, "erasure", verb, erasure), "rejected forbidden", "at a master")
	}
}

func TestAuthorize_UnheldTerritory(t *testing.T) {
	fx := newFixture(t)
	const refusal = "territory that your site does not hold"
	fx.assertRefused(fx.editAs("sales", "create", "account", "abroad", fields{"name": "Abroad", "territory": "oslo"}), "rejected forbidden", refusal)
	lead := fields{"last_name": "Berg", "company": "Berg", "territory": "oslo"}
	fx.assertRefused(fx.editAs("sales", "create", "lead", "lead", lead), "rejected forbidden", refusal)
	fx.assertAccepted(fx.editAs("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	fx.assertRefused(fx.editAs("sales", "patch", "account", "mine", fields{"territory": "oslo"}), "rejected forbidden", refusal)

	// Seeing an account in another territory is not enough to add to it. Owning it is.
	fx.addUser("reader", fields{"roles": []string{"auditor", "sales"}})
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "owner": link("rival")}))
	contact := fields{"last_name": "Berg", "account": link("far")}
	fx.assertRefused(fx.editAs("reader", "create", "contact", "planted", contact), "rejected forbidden", refusal)
	fx.assertAccepted(fx.editAs("rival", "create", "contact", "berg", contact))

	// In a cluster without branches, no site holds a territory.
	fx.env.Home = crm.HeadOffice
	fx.assertAccepted(fx.editAs("sales", "create", "account", "central", fields{"name": "Central"}))
}

// Whoever could edit a merged record may opt out its survivor. That must not let them postpone an opt-out, or
// learn the survivor's name.
func TestOptOut_DoesNothingElse(t *testing.T) {
	fx := newFixture(t)
	blocked := &crm.Field{ID: crm.FirstCustomField, Name: "blocked_from", Label: "Blocked from", Kind: crm.Date, Policy: crm.Strictest}
	fx.assertAccepted(fx.decide("cluster", 0, crm.MetadataOps(&crm.Entity{ID: catalog.Lead, Fields: []*crm.Field{blocked}})[1]))
	near := fields{"last_name": "Reis", "company": "Reis", "territory": "lisbon", "owner": link("sales")}
	far := fields{"last_name": "Berg", "company": "Berg", "territory": "oslo", "owner": link("rival")}
	far["blocked_from"] = "2026-01-01"
	fx.assertAccepted(fx.editAs("cluster", "create", "lead", "near", near))
	fx.assertAccepted(fx.editAs("cluster", "create", "lead", "far", far))
	fx.assertAccepted(fx.merge("cluster", catalog.Lead, "near", "far"))
	postpone, optOut := fields{"blocked_from": "2200-01-01"}, fields{"do_not_call": true}
	fx.assertRefused(fx.editAs("sales", "patch", "lead", "near", postpone), "rejected not_found", "")

	atMaster := fx.env
	fx.moveToLisbon()
	fx.assertRefused(fx.editAs("cluster", "patch", "lead", "near", postpone), "rejected territory", "")
	fx.assertAccepted(fx.editAs("sales", "patch", "lead", "near", optOut))

	fx.env = atMaster
	fx.assertAccepted(fx.editAs("cluster", "delete", "lead", "far", nil))
	fx.moveToLisbon()
	if out := fx.editAs("cluster", "patch", "lead", "near", optOut); strings.Contains(out.Message, "Berg") {
		t.Errorf("the outcome names a record of another territory: %s", out.Message)
	}
}
