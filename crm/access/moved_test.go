package access_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// reviewMessages returns the sorted messages of the open review items that the user can read at a branch that
// holds only the territories of the user's site.
func (fx *fixture) reviewMessages(user string) (out []string) {
	fx.withScope(user+"@example.com", func(tx *store.Tx, s *access.Scope) error {
		for item, err := range tx.Scan(crm.EntityReview) {
			if err != nil {
				return err
			}
			held, err := s.HoldsTerritory(item.Territory)
			if held && err == nil {
				item, err = s.Filter(item)
			}
			if err != nil {
				return err
			}
			if held && item != nil && item.Value(crm.ReviewStatus).Str() == "open" {
				out = append(out, item.Value(crm.ReviewMessage).Str())
			}
		}
		return nil
	})
	slices.Sort(out)
	return out
}

// newOsloFixture returns a fixture with an account and a billing user in Oslo, and edits that come from Lisbon.
func newOsloFixture(t *testing.T) *fixture {
	fx := newFixture(t)
	fx.addUser("oslo", fields{"roles": []string{"billing"}, "site": "oslo"})
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "acme", fields{"name": "Acme", "territory": "oslo"}))
	fx.withScope("admin", func(tx *store.Tx, _ *access.Scope) (err error) {
		fx.env.Home, _, err = tx.TerritoryByCode("lisbon")
		return err
	})
	return fx
}

func TestEditForMovedAccountGoesToItsHolder(t *testing.T) {
	fx := newOsloFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "local", fields{"name": "Local", "territory": "lisbon"}))
	fx.env.AtMaster, fx.env.Writable = false, func(at crm.TerritoryID) bool { return at == fx.env.Home }
	invoice := func(number, account string) crm.Op {
		return fx.op("create", "invoice", number, fields{"account": link(account), "number": number, "invoice_date": "2026-11-20"})
	}
	line := fx.op("create", "invoice_line", "line", fields{"invoice": link("INV-7"), "quantity": "1"})
	for _, ops := range [][]crm.Op{{invoice("INV-7", "acme"), line}, {invoice("INV-8", "acme")}, {invoice("INV-9", "acme"), invoice("INV-10", "local")}} {
		fx.assertRefused(fx.decide("billing@example.com", 0, ops...), "rejected territory", "")
	}
	// The author has one notice. The edit that also concerns an account in Lisbon stays there.
	for user, want := range map[string][]string{"oslo": {"INV-7", "INV-8"}, "billing": {"INV-7"}, "auditor": {"INV-9"}} {
		got := fx.reviewMessages(user)
		if !slices.EqualFunc(got, want, func(message, number string) bool {
			return strings.HasPrefix(message, "Invoice "+number+" was not saved, because its account is not in the territories")
		}) {
			t.Errorf("%s sees %q, want items about %v", user, got, want)
		}
	}
}

func TestHeldEditGoesToTheIssuer(t *testing.T) {
	fx := newOsloFixture(t)
	fx.assertAccepted(fx.editAs("oslo", "create", "invoice", "invoice", fields{"account": link("acme"), "invoice_date": "2026-11-20", "status": "issued"}))
	fx.env.AtMaster = false
	fx.assertRefused(fx.editAs("admin", "patch", "invoice", "invoice", fields{"description": "Late"}), "parked document_issued", "")
	if got := fx.reviewMessages("oslo"); len(got) != 1 {
		t.Errorf("billing at the issuing site sees %q, want one item", got)
	}
}
