package integration

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestReviews_CorrectedInvoiceIsSavedWithItsPayment(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		account := c.account("Quay")
		c.offline(func() {
			sellRope(c.T, c.manager, c.manager, account)
			c.hq.Create(c.T, "rule", api.Fields{"name": "r", "entity": "invoice", "kind": "validation",
				"expression": "has(purchase_order)", "message": "no"})
		})
		item := openDisputes(c.T, c.hq.Client, 1)[0]
		c.ok(c.hq.Client.Reviews().Apply(c.Context(), item.ID, api.Fields{"purchase_order": "PO-7"}, 0))
		c.hq.WantColumn(c.T, "invoice", `payment_status == "paid"`, "purchase_order", "PO-7")
	})
}
