package access_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// A user who was deleted, merged or given a new email address may still hold a token for the old address.
// That token must grant no access.
func TestOf_FormerUserHasNoAccess(t *testing.T) {
	fx := newFixture(t)
	for _, name := range []string{"leaver", "twin", "bride"} {
		fx.addUser(name, fields{"roles": []string{"sales"}})
	}
	fx.assertAccepted(fx.editAs("cluster", "delete", "user", "leaver", nil))
	fx.assertAccepted(fx.decide("cluster", 0, crm.MergeOp(catalog.User, recordID("twin"), recordID("rival"), crm.Version{Rev: crm.Pending})))
	fx.assertAccepted(fx.editAs("cluster", "patch", "user", "bride", fields{"email": "wife@example.com"}))
	for _, user := range []string{"leaver", "twin", "bride"} {
		fx.withScope(user+"@example.com", func(_ *store.Tx, s *access.Scope) error {
			if s == nil || len(s.Schema().EntityNames()) > 0 {
				t.Errorf("%s@example.com is no longer a user but still has access", user)
			}
			return nil
		})
		fx.assertRefused(fx.editAs(user, "create", "account", "of "+user, fields{"name": "X", "territory": "lisbon"}), "rejected forbidden", "create")
	}
}

// A second op in the creating edit cannot set a field that the role may not set.
func TestAuthorize_SecondOp(t *testing.T) {
	fx := newFixture(t)
	createAccount := fx.op("create", "account", "rich", fields{"name": "Rich", "territory": "lisbon"})
	setLimit := fx.op("patch", "account", "rich", fields{"credit_limit": "9000 EUR"})
	fx.assertRefused(fx.decide("sales@example.com", 0, createAccount, setLimit), "rejected forbidden", "credit_limit")
	permission := fields{"role": "hr", "entity": "user", "read": "all", "create": "all", "edit": "all", "delete": "all"}
	fx.assertAccepted(fx.editAs("admin", "create", "permission", "hr", permission))
	fx.addUser("hr", fields{"roles": []string{"hr"}})
	fx.assertRefused(fx.editAs("hr", "patch", "user", "admin", fields{"signed_out": "2020-01-01T00:00:00Z"}), "rejected forbidden", "set this field")
	fx.assertAccepted(fx.editAs("hr", "patch", "user", "hr", fields{"signed_out": "2020-01-01T00:00:00Z"}))
	newcomer := fields{"name": "mole", "email": "mole@example.com"}
	createUser := fx.op("create", "user", "mole", newcomer)
	promote := fx.op("set-add", "user", "mole", fields{"roles": []string{"admin"}})
	fx.assertRefused(fx.decide("hr@example.com", 0, createUser, promote), "rejected forbidden", "")
}

// Merging users is forbidden, because it would transfer roles.
func TestAuthorize_MergedUsers(t *testing.T) {
	fx := newFixture(t)
	permission := fields{"role": "hr", "entity": "user", "read": "all", "create": "all", "edit": "all", "delete": "all"}
	fx.assertAccepted(fx.editAs("admin", "create", "permission", "hr", permission))
	fx.addUser("hr", fields{"roles": []string{"hr"}})
	merge := crm.MergeOp(catalog.User, recordID("admin"), recordID("hr"), crm.Version{Rev: crm.Pending})
	fx.assertRefused(fx.decide("hr@example.com", 0, merge), "rejected forbidden", "merge users")
}

// A user cannot attach records to a hidden account, because an order would disclose the account's credit.
func TestAuthorize_HiddenParent(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "credit_limit": "500 EUR"}))
	fx.assertAccepted(fx.editAs("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	order := func(account string) fields {
		return fields{"account": link(account), "owner": link("sales"), "order_date": "2026-11-20"}
	}
	fx.assertRefused(fx.editAs("sales", "create", "order", "spy", order("far")), "rejected not_found", "no record "+link("far"))
	fx.assertAccepted(fx.editAs("sales", "create", "order", "order", order("mine")))
	fx.assertAccepted(fx.editAs("sales", "create", "contact", "ana", fields{"last_name": "Reis", "account": link("mine"), "owner": link("sales")}))
	fx.assertRefused(fx.editAs("sales", "patch", "contact", "ana", fields{"account": link("far")}), "rejected not_found", "no record "+link("far"))
}

// A user who lost access to a record cannot regain it by restoring an old share.
func TestShare_Restored(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "owner": link("sales")}))
	fx.assertAccepted(fx.editAs("sales", "create", "share", "mine", fields{"entity": "account", "record": link("far"), "user": link("sales"), "edit": true}))
	fx.assertAccepted(fx.editAs("sales", "delete", "share", "mine", nil))
	fx.assertAccepted(fx.editAs("cluster", "patch", "account", "far", fields{"owner": link("rival")}))
	if out := fx.editAs("sales", "restore", "share", "mine", nil); out.Kind != crm.Rejected {
		t.Errorf("restoring the share: got %+v, want it rejected", out)
	}
}

// A duplicate key error does not identify a record that the author cannot read.
func TestMayDisclose(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "external_id": "X-1"}))
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "near", fields{"name": "Near", "territory": "lisbon", "external_id": "X-2"}))
	createDuplicate := func(key string) crm.Outcome {
		return fx.editAs("sales", "create", "account", "of "+key, fields{"name": "Double", "territory": "lisbon", "external_id": key})
	}
	fx.assertRefused(createDuplicate("X-1"), "rejected duplicate_key", "another account record that you do not have access to")
	fx.assertRefused(createDuplicate("X-2"), "rejected duplicate_key", link("near"))
}

// Private records are hidden from other users, whatever their access level.
func TestScope_PrivateRecords(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("sales", "create", "account", "near", fields{"name": "Near", "territory": "lisbon"}))
	fx.assertAccepted(fx.editAs("sales", "create", "saved_view", "private", fields{"name": "Whom to leave with", "entity": "account"}))
	fx.assertAccepted(fx.editAs("sales", "create", "saved_view", "public", fields{"name": "Ours", "entity": "account", "shared": true}))
	fx.assertAccepted(fx.editAs("sales", "create", "favorite", "favorite", fields{"entity": "account", "record": link("near"), "user": "sales@example.com"}))
	fx.assertAccepted(fx.editAs("sales", "create", "mass_update", "mass", fields{"name": "All", "entity": "account"}))
	fx.assertAccepted(fx.editAs("sales", "create", "mass_update_part", "part", fields{"mass_update": link("mass"), "records": "account " + link("near")}))
	for _, entity := range []string{"*", "saved_view", "favorite", "mass_update", "mass_update_part"} {
		fx.assertAccepted(fx.editAs("admin", "create", "permission", "curious "+entity, fields{"role": "curious", "entity": entity, "read": "all"}))
	}
	fx.addUser("curious", fields{"roles": []string{"curious"}})
	for user, want := range map[string]string{"sales": "private public favorite mass part", "curious": "public"} {
		fx.withScope(user+"@example.com", func(tx *store.Tx, s *access.Scope) error {
			var got []string
			for _, c := range [][2]string{
				{"saved_view", "private"},
				{"saved_view", "public"},
				{"favorite", "favorite"},
				{"mass_update", "mass"},
				{"mass_update_part", "part"},
			} {
				r, err := tx.Record(tx.Schema().Entity(c[0]).ID, recordID(c[1]))
				if err != nil {
					return err
				}
				if r, err = s.Filter(r); err != nil {
					return err
				} else if r != nil {
					got = append(got, c[1])
				}
			}
			if text := strings.Join(got, " "); text != want {
				t.Errorf("%s sees %q, want %q", user, text, want)
			}
			return nil
		})
	}
}

// Sharing a record with oneself, directly or through a colleague, must not preserve access after the
// permission is lost.
func TestShare_WithOneself(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "owner": link("sales")}))
	fx.assertAccepted(fx.editAs("sales", "create", "share", "me", fields{"entity": "account", "record": link("far"), "user": link("sales"), "edit": true}))
	fx.assertAccepted(fx.editAs("sales", "create", "share", "us", fields{"entity": "account", "record": link("far"), "team": "north", "edit": true}))
	fx.assertAccepted(fx.editAs("mate", "create", "share", "back", fields{"entity": "account", "record": link("far"), "user": link("sales")}))
	fx.assertAccepted(fx.editAs("cluster", "patch", "account", "far", fields{"owner": link("rival")}))
	withSales := fields{"entity": "account", "record": link("far"), "user": link("sales")}
	got := fx.editAs("mate", "create", "share", "back again", withSales)
	fx.assertRefused(got, "rejected forbidden", "your role lets you edit")
	fx.assertAccepted(fx.editAs("cluster", "delete", "share", "back", nil))
	fx.assertRefused(fx.editAs("sales", "patch", "account", "far", fields{"rating": "hot"}), "rejected not_found", "")
	fx.assertAccepted(fx.editAs("mate", "patch", "account", "far", fields{"rating": "hot"}))
}

// A merge cannot set a field that the author may not edit.
func TestAuthorize_MergeCannotSetReadOnlyFields(t *testing.T) {
	fx := newFixture(t)
	rich := fields{"name": "Rich", "territory": "lisbon", "owner": link("sales"), "credit_limit": "9000 EUR"}
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "rich", rich))
	fx.assertAccepted(fx.editAs("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	version := crm.Version{Rev: crm.Pending}
	got := fx.decide("sales@example.com", 0, crm.MergeOp(catalog.Account, recordID("rich"), recordID("mine"), version))
	fx.assertRefused(got, "rejected forbidden", "credit_limit: the other record has")
	fx.assertAccepted(fx.decide("sales@example.com", 0, crm.MergeOp(catalog.Account, recordID("mine"), recordID("rich"), version)))
}
