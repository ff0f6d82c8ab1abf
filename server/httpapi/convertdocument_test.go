package httpapi_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A quote converts to an order, shipments, invoices and a credit note, and the lines are copied at each
// step.
func TestConvertDocument(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	net := s.mustCreate(t, "product", api.Fields{"code": "NET", "name": "Tuna net"}).Item.ID
	quote := s.mustCreate(t, "quote", api.Fields{
		"account": acme, "quote_date": "2026-11-01", "discount": "5",
		"shipping_address": map[string]string{"city": "Porto"},
	}).Item.ID
	s.mustCreate(t, "quote_line", api.Fields{"quote": quote, "line_number": 1, "product": net, "quantity": "3", "unit_price": "33.33 EUR", "tax_rate": "23"})
	s.mustCreate(t, "quote_line", api.Fields{
		"quote": quote, "line_number": 2, "description": "Case",
		"quantity": "1", "unit_price": "9.99 EUR", "discount": "10", "tax_rate": "6",
	})

	// mustConvert checks a conversion and returns the new document.
	mustConvert := func(got client.MutationResult, err error) *api.Record {
		t.Helper()
		must(t, err)
		if len(got.Items) != 2 || got.Outcome == nil || got.Outcome.Kind != "accepted" {
			t.Fatalf("got %+v, want an accepted edit of 2 records", got)
		}
		return got.Items[0]
	}
	wantFields := func(record *api.Record, fields ...string) {
		t.Helper()
		for i := 0; i < len(fields); i += 2 {
			if gotText := record.Text(fields[i]); gotText != fields[i+1] {
				t.Errorf("%s.%s is %q, want %q", record.Entity, fields[i], gotText, fields[i+1])
			}
		}
	}
	getRecord := func(entity, id string) *api.Record {
		t.Helper()
		record, _, err := s.client.Records().Get(t.Context(), entity, id, client.ReadOptions{})
		must(t, err)
		return &record
	}

	orderFields := api.Fields{"purchase_order": "4711", "required_date": "2026-11-20"}
	order := mustConvert(s.client.Sales().Order(t.Context(), quote, api.ConvertDocumentRequest{Fields: orderFields}, 0))
	wantFields(order, "status", "confirmed", "total", "125.89 EUR", "purchase_order", "4711",
		"quote", quote, "shipping_address", "Porto", "order_date", "2026-11-21")
	wantFields(getRecord("quote", quote), "status", "closed_accepted", "total", "125.89 EUR")

	partial := api.ConvertDocumentRequest{
		Lines:  api.Fields{"1": 2},
		Fields: api.Fields{"carrier": "CTT", "tracking_number": "RR1"},
	}
	shipment := mustConvert(s.client.Sales().Ship(t.Context(), order.ID, partial, 0))
	wantFields(shipment, "status", "in_transit", "tracking_number", "RR1", "shipping_address", "Porto")
	invoice := mustConvert(s.client.Sales().Invoice(t.Context(), order.ID, api.ConvertDocumentRequest{
		Shipped: true, Fields: api.Fields{"due_date": "2026-12-21"},
	}, 0))
	wantFields(invoice, "total", "77.90 EUR", "due_date", "2026-12-21", "purchase_order", "4711")
	wantFields(getRecord("order", order.ID), "shipment_status", "partly", "invoice_status", "partly")
	partialShipment := api.ConvertDocumentRequest{Lines: api.Fields{"2": "0.5"}}
	mustConvert(s.client.Sales().Ship(t.Context(), order.ID, partialShipment, 0))
	if _, err := s.client.Sales().Ship(t.Context(), order.ID, partialShipment, 0); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("repeated partial shipment: got %v, want already_exists", err)
	}
	overview, _, err := s.client.Customers().Overview(t.Context(), "account", acme, 0)
	must(t, err)
	o := overview.Orders.Items[0]
	partlyLate := o.DaysLate == 1 && o.Record.Text("shipment_status") == "partly"
	if !partlyLate || o.Lines[0].Text("shipped") != "2" || o.Lines[0].Text("invoiced") != "2" || len(o.Shipments) != 2 {
		t.Errorf("unexpected overview of a partly shipped order: %+v", o)
	}

	mustConvert(s.client.Sales().Ship(t.Context(), order.ID, api.ConvertDocumentRequest{}, 0))
	finalInvoice := mustConvert(s.client.Sales().Invoice(t.Context(), order.ID, api.ConvertDocumentRequest{Shipped: true}, 0))
	wantFields(finalInvoice, "total", "47.99 EUR")
	wantFields(getRecord("order", order.ID), "status", "shipped", "shipment_status", "all", "invoice_status", "all", "shipped_date", "2026-11-21")

	s.mustCreate(t, "payment", api.Fields{"invoice": invoice.ID, "payment_date": "2026-11-21", "amount": "77.90 EUR"})
	wantFields(getRecord("invoice", invoice.ID), "payment_status", "settled")
	creditNote := mustConvert(s.client.Sales().Credit(t.Context(), finalInvoice.ID, api.ConvertDocumentRequest{Lines: api.Fields{"2": nil}}, 0))
	wantFields(creditNote, "total", "9.05 EUR", "status", "issued")
	wantFields(getRecord("invoice", finalInvoice.ID), "credited", "9.05 EUR", "balance", "38.94 EUR", "payment_status", "open")

	if _, err := s.client.Sales().Order(t.Context(), quote, api.ConvertDocumentRequest{}, 0); crm.CodeOf(err) != crm.CodeExists {
		t.Errorf("second order from the quote: got %v, want already_exists", err)
	}
}

func TestConvertDocument_Refuses(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	order := s.mustCreate(t, "order", api.Fields{"account": acme, "order_date": "2026-11-01", "status": "confirmed"}).Item.ID
	s.mustCreate(t, "order_line", api.Fields{"order": order, "line_number": 1, "quantity": "3"})
	path := "/api/v1/order/" + order
	for _, c := range []scenario{
		{name: "unknown order", path: "/api/v1/order/" + missingID + "/ship", body: `{}`, status: 404, code: "not_found"},
		{name: "quantity exceeds the order", path: path + "/ship", body: `{"lines":{"1":4}}`,
			status: 400, code: "invalid", want: []string{"4 requested, 3 remaining"}},
		{name: "unknown line", path: path + "/ship", body: `{"lines":{"7":null}}`, status: 404, code: "not_found"},
		{name: "quantity not a number", path: path + "/ship", body: `{"lines":{"1":"many"}}`, status: 400, code: "invalid"},
		{name: "lines not an object", path: path + "/ship", body: `{"lines":[1]}`, status: 400, code: "invalid"},
		{name: "unknown member", path: path + "/ship", body: `{"shipped":true}`, status: 400, code: "unknown_field"},
		{name: "unknown field", path: path + "/invoice", body: `{"fields":{"duedate":"2026-12-01"}}`,
			status: 400, code: "unknown_field", want: []string{"fields duedate"}},
		{name: "nothing shipped", path: path + "/invoice", body: `{"shipped":true}`, status: 400, code: "invalid", want: []string{"nothing is left"}},
	} {
		c.method = "POST"
		s.run(t, c)
	}
}

func TestOrderApproval_RefusesOutdatedFigures(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	sales := s.client.Sales()
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme", "credit_limit": "10.00 EUR"}).Item.ID
	order := api.Fields{"account": acme, "order_date": "2026-11-01", "status": "confirmed", "total": "24.00 EUR"}
	first, second := s.mustCreate(t, "order", order).Item.ID, s.mustCreate(t, "order", order).Item.ID
	approve := func(id, digest string) error {
		_, err := sales.SetApproval(t.Context(), id, api.OrderApprovalRequest{Approval: "approved", Digest: digest}, 0)
		return err
	}
	seen, err := sales.Shortfall(t.Context(), second)
	must(t, err)
	must(t, approve(first, ""))
	if err := approve(second, seen.Digest); crm.CodeOf(err) != crm.CodeGuard {
		t.Fatalf("approve with outdated figures: got %v, want %s", err, crm.CodeGuard)
	}
	seen, err = sales.Shortfall(t.Context(), second)
	must(t, err)
	if seen.Credit == nil || seen.Credit.Owed == nil || seen.Credit.Owed.Amount != "48.00" {
		t.Fatalf("got %+v, want 48.00 owed", seen.Credit)
	}
	must(t, approve(second, seen.Digest))
}

func TestOrderShortfall_RefusesARoleThatHidesTheCreditLimit(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	acme := m.create(t, "system", "account", `{"name":"Acme","credit_limit":"10.00 EUR"}`)
	order := m.create(t, "system", "order", `{"account":%q,"order_date":"2026-11-01","status":"confirmed","total":"24.00 EUR"}`, acme)
	m.create(t, "system", "permission", `{"role":"intern","entity":"*","read":"all"}`)
	m.create(t, "system", "user", `{"name":"Ivo","email":"ivo@example.com","roles":["intern"],"site":"lisbon"}`)
	path := "/api/v1/order/" + order + "/shortfall"
	wantTexts(t, m.do(t, "ivo@example.com", "GET", path, "", 200), "10.00")
	another := `{"ops":[{"op":"create","entity":"order","fields":` +
		`{"account":"` + acme + `","order_date":"2026-11-01","status":"confirmed","total":"30.00 EUR"}}]}`
	wantTexts(t, m.do(t, "system", "POST", "/api/v1/mutations/preview", another, 200), `"owed":{"amount":"30.00"`, `"amount":"54.00"`)

	m.create(t, "system", "permission", `{"role":"intern","entity":"account","read":"all","hidden":["credit_limit"]}`)
	if got := m.do(t, "ivo@example.com", "GET", path, "", 403); strings.Contains(got, "10.00") || strings.Contains(got, "digest") {
		t.Errorf("got %s, want no figures", got)
	}
}
