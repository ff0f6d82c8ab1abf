package integration

import (
	"encoding/json"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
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

func TestReviews_HeldTotalUsesTheDefaults(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		const defaults = `[{"name": "tax_included", "default": "true"}, {"name": "discount", "default": "10"}]`
		var spec schemadiff.Spec
		must(c, json.Unmarshal([]byte(`{"entities": [{"name": "order", "fields": `+defaults+`}]}`), &spec))
		_, err := c.hq.Client.Schema().Apply(c.Context(), spec, false)
		must(c, err)
		ivo, account := addColleague(c.T, c.hq, c.branch, "ivo", "manager"), c.account("Quay")
		c.offline(func() {
			order := ivo.add(c.T, "order", api.Fields{"account": account, "order_date": "2026-12-01", "currency": "EUR",
				"freight": "10 EUR", "freight_tax_rate": "23"})
			ivo.add(c.T, "order_line", api.Fields{"order": order, "quantity": "2", "unit_price": "123 EUR", "tax_rate": "23"})
			c.hq.Patch(c.T, "user", ivo.id, api.Fields{"active": false})
		})
		item := openDisputes(c.T, c.manager.Client, 1)[0]
		c.want(heldDocuments(c.T, item.Work.Records), `ORD-LISBON-000001 Quay "draft" 231.40`) // 246 less 10%, and freight
	})
}

func TestReviews_HeldDocumentKeepsItsTaxBasis(t *testing.T) {
	runReviewTest(t, func(c *reviewTest) {
		var spec schemadiff.Spec
		must(c, json.Unmarshal([]byte(`{"entities": [{"name": "order", "fields": [{"name": "tax_included", "default": "true"}]}]}`), &spec))
		ivo, account := addColleague(c.T, c.hq, c.branch, "ivo", "manager"), c.account("Quay")
		c.offline(func() {
			order := ivo.add(c.T, "order", api.Fields{"account": account, "order_date": "2026-12-01", "currency": "EUR"})
			ivo.add(c.T, "order_line", api.Fields{"order": order, "quantity": "1", "unit_price": "100 EUR", "tax_rate": "23"})
			c.hq.Patch(c.T, "user", ivo.id, api.Fields{"active": false})
			_, err := c.hq.Client.Schema().Apply(c.Context(), spec, false)
			must(c, err)
		})
		item := openDisputes(c.T, c.manager.Client, 1)[0]
		c.want(heldDocuments(c.T, item.Work.Records), `ORD-LISBON-000001 Quay "draft" 123.00`)
	})
}
