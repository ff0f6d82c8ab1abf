package server

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// An invoice that a branch issued offline keeps the due date that the customer received.
func TestPaymentTerms_OfAnOfflineInvoiceHold(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		ctx := t.Context()
		account, err := master.api.Create(ctx, "account", api.Fields{"name": "Bolt", "territory": "iberia", "payment_terms": "Net 60"}, waitCommitted)
		must(t, err)
		catchUp(t, branch)
		master.stop()
		waitConnected(t, branch, false)
		_, err = branch.api.Create(ctx, "invoice", api.Fields{"account": account.Item.ID, "invoice_date": "2026-01-01", "status": "issued", "total": "10 EUR"}, 0)
		must(t, err)
		branch.stop()

		master = startNode(t, master.settings)
		eventually(t, master.backend().Ready)
		_, err = master.api.Patch(ctx, "account", account.Item.ID, "", api.Fields{"payment_terms": "Net 10"}, waitCommitted)
		must(t, err)
		branch = startNode(t, branch.settings)
		_, err = branch.api.Create(ctx, "account", api.Fields{"name": "Later"}, waitCommitted)
		must(t, err)
		wantCount(t, master, "invoice", `due_date == date("2026-03-02")`, 1)
	})
}
