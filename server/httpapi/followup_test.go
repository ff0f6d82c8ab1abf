package httpapi

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A quote converts to an order, shipments, invoices and a credit note, and the lines are copied at each
// step.
func TestFollowUp(t *testing.T) {
	s := newSite(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	net := s.mustCreate(t, "product", api.Fields{"code": "NET", "name": "Tuna net"}).Item.ID
	quote := s.mustCreate(t, "quote", api.Fields{"account": acme, "quote_date": "2026-11-01", "discount": "0.05", "shipping_address": map[string]string{"city": "Porto"}}).Item.ID
	s.mustCreate(t, "quote_line", api.Fields{"quote": quote, "line_number": 1, "product": net, "quantity": "3", "unit_price": "33.33 EUR", "tax_rate": "23"})
	s.mustCreate(t, "quote_line", api.Fields{"quote": quote, "line_number": 2, "description": "Case", "quantity": "1", "unit_price": "9.99 EUR", "discount": "0.1", "tax_rate": "6"})

	// next checks a conversion and returns the new document.
	next := func(got client.Mutated, err error) *api.Item {
		t.Helper()
		must(t, err)
		if len(got.Items) != 2 || got.Outcome == nil || got.Outcome.Kind != "accepted" {
			t.Fatalf("%+v", got)
		}
		return got.Items[0]
	}
	want := func(it *api.Item, fields ...string) {
		t.Helper()
		for i := 0; i < len(fields); i += 2 {
			if have := it.Text(fields[i]); have != fields[i+1] {
				t.Errorf("%s.%s is %q, want %q", it.Entity, fields[i], have, fields[i+1])
			}
		}
	}
	now := func(entity, id string) *api.Item {
		t.Helper()
		it, _, err := s.client.Get(t.Context(), entity, id, client.Asked{})
		must(t, err)
		return &it
	}

	order := next(s.client.Order(t.Context(), quote, api.FollowUpText{Fields: api.Fields{"purchase_order": "4711", "required_date": "2026-11-20"}}, 0))
	want(order, "status", "confirmed", "total", "125.89 EUR", "purchase_order", "4711", "quote", quote, "shipping_address", "Porto", "order_date", "2026-11-21")
	want(now("quote", quote), "status", "closed_accepted", "total", "125.89 EUR")

	first := next(s.client.Ship(t.Context(), order.ID, api.FollowUpText{Lines: api.Fields{"1": 2}, Fields: api.Fields{"carrier": "CTT", "tracking_number": "RR1"}}, 0))
	want(first, "status", "in_transit", "tracking_number", "RR1", "shipping_address", "Porto")
	bill := next(s.client.Invoice(t.Context(), order.ID, api.FollowUpText{Shipped: true, Fields: api.Fields{"due_date": "2026-12-21"}}, 0))
	want(bill, "total", "77.90 EUR", "due_date", "2026-12-21", "purchase_order", "4711")
	want(now("order", order.ID), "shipment_status", "partly", "invoice_status", "partly")
	again := api.FollowUpText{Lines: api.Fields{"2": "0.5"}}
	next(s.client.Ship(t.Context(), order.ID, again, 0))
	if _, err := s.client.Ship(t.Context(), order.ID, again, 0); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("repeating a partial shipment: %v", err)
	}
	seen, _, err := s.client.Overview(t.Context(), "account", acme, 0)
	must(t, err)
	if o := seen.Orders.Items[0]; o.DaysLate != 1 || o.Record.Text("shipment_status") != "partly" || o.Lines[0].Text("shipped") != "2" || o.Lines[0].Text("invoiced") != "2" || len(o.Shipments) != 2 {
		t.Errorf("an order that is partly shipped: %+v", o)
	}

	next(s.client.Ship(t.Context(), order.ID, api.FollowUpText{}, 0))
	rest := next(s.client.Invoice(t.Context(), order.ID, api.FollowUpText{Shipped: true}, 0))
	want(rest, "total", "47.99 EUR")
	want(now("order", order.ID), "status", "shipped", "shipment_status", "all", "invoice_status", "all", "shipped_date", "2026-11-21")

	s.mustCreate(t, "payment", api.Fields{"invoice": bill.ID, "payment_date": "2026-11-21", "amount": "77.90 EUR"})
	want(now("invoice", bill.ID), "payment_status", "settled")
	back := next(s.client.Credit(t.Context(), rest.ID, api.FollowUpText{Lines: api.Fields{"2": nil}}, 0))
	want(back, "total", "9.05 EUR", "status", "issued")
	want(now("invoice", rest.ID), "credited", "9.05 EUR", "balance", "38.94 EUR", "payment_status", "partly_paid")

	if _, err := s.client.Order(t.Context(), quote, api.FollowUpText{}, 0); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("a second order of the quote: %v", err)
	}
}

func TestFollowUp_Refuses(t *testing.T) {
	s := newSite(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	order := s.mustCreate(t, "order", api.Fields{"account": acme, "order_date": "2026-11-01", "status": "confirmed"}).Item.ID
	s.mustCreate(t, "order_line", api.Fields{"order": order, "line_number": 1, "quantity": "3"})
	path := "/api/v1/order/" + order
	for _, c := range []scenario{
		{name: "unknown order", path: "/api/v1/order/" + none + "/ship", body: `{}`, status: 404, code: "not_found"},
		{name: "too much", path: path + "/ship", body: `{"lines":{"1":4}}`, status: 400, code: "invalid", want: []string{"4 requested, 3 remaining"}},
		{name: "unknown line", path: path + "/ship", body: `{"lines":{"7":null}}`, status: 404, code: "not_found"},
		{name: "quantity not a number", path: path + "/ship", body: `{"lines":{"1":"many"}}`, status: 400, code: "invalid"},
		{name: "lines not an object", path: path + "/ship", body: `{"lines":[1]}`, status: 400, code: "invalid"},
		{name: "unknown member", path: path + "/ship", body: `{"shipped":true}`, status: 400, code: "unknown_field"},
		{name: "unknown field", path: path + "/invoice", body: `{"fields":{"duedate":"2026-12-01"}}`, status: 400, code: "unknown_field", want: []string{"fields duedate"}},
		{name: "nothing shipped", path: path + "/invoice", body: `{"shipped":true}`, status: 400, code: "invalid", want: []string{"nothing is left"}},
	} {
		c.method = "POST"
		s.run(t, c)
	}
}
