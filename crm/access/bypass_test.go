package access_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Who has left and is deleted, merged or called otherwise keeps a token by his old address.
func TestOf_WhoIsNoUserAnyMore(t *testing.T) {
	o := newOffice(t)
	for _, name := range []string{"leaver", "twin", "bride"} {
		o.user(name, fields{"roles": []string{"sales"}})
	}
	o.accepted(o.as("cluster", "delete", "user", "leaver", nil))
	o.accepted(o.decide("cluster", 0, crm.MergeOp(catalog.User, recordID("twin"), recordID("rival"), crm.Token{Rev: crm.Pending})))
	o.accepted(o.as("cluster", "patch", "user", "bride", fields{"email": "wife@example.com"}))
	for _, who := range []string{"leaver", "twin", "bride"} {
		o.sight(who+"@example.com", func(_ *store.Tx, s *access.Sight) error {
			if s == nil || len(s.Schema().Names()) > 0 {
				t.Errorf("%s@example.com is no user any more and sees something", who)
			}
			return nil
		})
		o.refused(o.as(who, "create", "account", "of "+who, fields{"name": "X", "territory": "lisbon"}), "rejected forbidden", "create")
	}
}

// What a role may not enter it does not enter by a second op of the edit that makes the record.
func TestJudge_SecondOp(t *testing.T) {
	o := newOffice(t)
	o.refused(o.decide("sales@example.com", 0, o.op("create", "account", "rich", fields{"name": "Rich", "territory": "lisbon"}), o.op("patch", "account", "rich", fields{"credit_limit": "9000 EUR"})),
		"rejected forbidden", "credit_limit")
	o.accepted(o.as("admin", "create", "right", "hr", fields{"role": "hr", "entity": "user", "read": "all", "create": "all", "edit": "all", "delete": "all"}))
	o.user("hr", fields{"roles": []string{"hr"}})
	o.refused(o.as("hr", "patch", "user", "admin", fields{"signed_out": "2020-01-01T00:00:00Z"}), "rejected forbidden", "set this field")
	o.accepted(o.as("hr", "patch", "user", "hr", fields{"signed_out": "2020-01-01T00:00:00Z"}))
	newcomer := fields{"name": "mole", "email": "mole@example.com"}
	o.refused(o.decide("hr@example.com", 0, o.op("create", "user", "mole", newcomer), o.op("set-add", "user", "mole", fields{"roles": []string{"admin"}})), "rejected forbidden", "")
}

// A merge brings the roles of one user to the other.
func TestJudge_MergedUsers(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("admin", "create", "right", "hr", fields{"role": "hr", "entity": "user", "read": "all", "create": "all", "edit": "all", "delete": "all"}))
	o.user("hr", fields{"roles": []string{"hr"}})
	o.refused(o.decide("hr@example.com", 0, crm.MergeOp(catalog.User, recordID("admin"), recordID("hr"), crm.Token{Rev: crm.Pending})), "rejected forbidden", "merge users")
}

// Who does not see a customer makes nothing a part of him: an order tells of the account's credit.
func TestJudge_PartOfWhatIsNotSeen(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "credit_limit": "500 EUR"}))
	o.accepted(o.as("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	order := func(account string) fields {
		return fields{"account": link(account), "owner": link("sales"), "order_date": "2026-11-20"}
	}
	o.refused(o.as("sales", "create", "order", "spy", order("far")), "rejected not_found", "no record "+link("far"))
	o.accepted(o.as("sales", "create", "order", "order", order("mine")))
	o.accepted(o.as("sales", "create", "contact", "ana", fields{"last_name": "Reis", "account": link("mine"), "owner": link("sales")}))
	o.refused(o.as("sales", "patch", "contact", "ana", fields{"account": link("far")}), "rejected not_found", "no record "+link("far"))
}

// Who has lost a record does not get it back by a share that he once gave himself.
func TestShare_Restored(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "owner": link("sales")}))
	o.accepted(o.as("sales", "create", "share", "mine", fields{"entity": "account", "record": link("far"), "user": link("sales"), "edit": true}))
	o.accepted(o.as("sales", "delete", "share", "mine", nil))
	o.accepted(o.as("cluster", "patch", "account", "far", fields{"owner": link("rival")}))
	if out := o.as("sales", "restore", "share", "mine", nil); out.Kind != crm.Rejected {
		t.Errorf("restored: %+v", out)
	}
}

// A key that is taken does not tell by whom to those who do not see that record.
func TestTells(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "external_id": "X-1"}))
	o.accepted(o.as("cluster", "create", "account", "near", fields{"name": "Near", "territory": "lisbon", "external_id": "X-2"}))
	double := func(key string) crm.Outcome {
		return o.as("sales", "create", "account", "of "+key, fields{"name": "Double", "territory": "lisbon", "external_id": key})
	}
	o.refused(double("X-1"), "rejected duplicate_key", "a record of account that you do not see")
	o.refused(double("X-2"), "rejected duplicate_key", link("near"))
}

// What people keep for themselves others do not see, whatever their roles reach.
func TestSight_Private(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("sales", "create", "account", "near", fields{"name": "Near", "territory": "lisbon"}))
	o.accepted(o.as("sales", "create", "saved_view", "private", fields{"name": "Whom to leave with", "entity": "account"}))
	o.accepted(o.as("sales", "create", "saved_view", "public", fields{"name": "Ours", "entity": "account", "shared": true}))
	o.accepted(o.as("sales", "create", "favourite", "favourite", fields{"entity": "account", "record": link("near"), "user": "sales@example.com"}))
	o.accepted(o.as("sales", "create", "mass_update", "mass", fields{"name": "All", "entity": "account"}))
	o.accepted(o.as("sales", "create", "mass_update_part", "part", fields{"mass_update": link("mass"), "records": "account " + link("near")}))
	for _, right := range []string{"*", "saved_view", "favourite", "mass_update", "mass_update_part"} {
		o.accepted(o.as("admin", "create", "right", "curious "+right, fields{"role": "curious", "entity": right, "read": "all"}))
	}
	o.user("curious", fields{"roles": []string{"curious"}})
	for who, want := range map[string]string{"sales": "private public favourite mass part", "curious": "public"} {
		o.sight(who+"@example.com", func(tx *store.Tx, s *access.Sight) error {
			var got []string
			for _, c := range [][2]string{{"saved_view", "private"}, {"saved_view", "public"}, {"favourite", "favourite"}, {"mass_update", "mass"}, {"mass_update_part", "part"}} {
				r, err := tx.Record(tx.Schema().Entity(c[0]).ID, recordID(c[1]))
				if err != nil {
					return err
				}
				if r, err = s.Show(r); err != nil {
					return err
				} else if r != nil {
					got = append(got, c[1])
				}
			}
			if text := strings.Join(got, " "); text != want {
				t.Errorf("%s sees %q, want %q", who, text, want)
			}
			return nil
		})
	}
}

// Who may edit a record could share it with himself, or with a friend who shares it back, and
// keep it when he has lost the right.
func TestShare_WithOneself(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "owner": link("sales")}))
	o.accepted(o.as("sales", "create", "share", "me", fields{"entity": "account", "record": link("far"), "user": link("sales"), "edit": true}))
	o.accepted(o.as("sales", "create", "share", "us", fields{"entity": "account", "record": link("far"), "team": "north", "edit": true}))
	o.accepted(o.as("mate", "create", "share", "back", fields{"entity": "account", "record": link("far"), "user": link("sales")}))
	o.accepted(o.as("cluster", "patch", "account", "far", fields{"owner": link("rival")}))
	o.refused(o.as("mate", "create", "share", "back again", fields{"entity": "account", "record": link("far"), "user": link("sales")}), "rejected forbidden", "your role lets you edit")
	o.accepted(o.as("cluster", "delete", "share", "back", nil))
	o.refused(o.as("sales", "patch", "account", "far", fields{"rating": "hot"}), "rejected not_found", "")
	o.accepted(o.as("mate", "patch", "account", "far", fields{"rating": "hot"}))
}

// A merge enters nothing for who may not enter it.
func TestJudge_MergeCarriesFixedFields(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("cluster", "create", "account", "rich", fields{"name": "Rich", "territory": "lisbon", "owner": link("sales"), "credit_limit": "9000 EUR"}))
	o.accepted(o.as("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	seen := crm.Token{Rev: crm.Pending}
	o.refused(o.decide("sales@example.com", 0, crm.MergeOp(catalog.Account, recordID("rich"), recordID("mine"), seen)), "rejected forbidden", "credit_limit: the other record has")
	o.accepted(o.decide("sales@example.com", 0, crm.MergeOp(catalog.Account, recordID("mine"), recordID("rich"), seen)))
}
