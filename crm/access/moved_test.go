package access_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

func TestEditForMovedAccountIsExplained(t *testing.T) {
	fx := newFixture(t)
	fx.assertAccepted(fx.editAs("cluster", "create", "account", "acme", fields{"name": "Acme", "territory": "oslo"}))
	fx.env.AtMaster, fx.env.Writable = false, func(at crm.TerritoryID) bool { return at == crm.FirstTerritory }
	fx.assertRefused(fx.editAs("billing", "create", "invoice", "invoice", fields{"account": link("acme"), "number": "INV-7", "invoice_date": "2026-11-20"}), "rejected territory", "")
	var got string
	fx.withScope("admin", func(tx *store.Tx, _ *access.Scope) error {
		for item, err := range tx.Scan(crm.EntityReview) {
			if err != nil {
				return err
			}
			got += item.Value(crm.ReviewMessage).Str()
		}
		return nil
	})
	if !strings.HasPrefix(got, "Invoice INV-7 was not saved, because its account has moved") || !strings.HasSuffix(got, "head office can apply the edit") {
		t.Errorf("got the message %q", got)
	}
}
