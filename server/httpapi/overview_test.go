package httpapi_test

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

// An account overview has everything that a customer may ask about on a call. The test clock is at noon on
// 2026-11-21.
func TestOverview(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	account := s.mustCreate(t, "account", api.Fields{
		"name":             "Acme",
		"billing_address":  map[string]string{"city": "Lisbon"},
		"shipping_address": map[string]string{"city": "Porto"},
	}).Item.ID
	ana := s.mustCreate(t, "contact", api.Fields{"last_name": "Silva", "first_name": "Ana", "account": account}).Item.ID
	lead := s.mustCreate(t, "lead", api.Fields{"last_name": "Costa"}).Item.ID
	s.mustCreate(t, "activity", api.Fields{"kind": "call", "subject": "First call", "at": "2026-01-01T10:00:00Z", "lead": lead})
	s.mustCreate(t, "activity", api.Fields{"kind": "letter", "subject": "Thanks", "at": "2026-03-01T10:00:00Z", "contact": ana})
	s.mustCreate(t, "activity", api.Fields{"kind": "chat", "subject": "Opening hours", "at": "2026-02-01T10:00:00Z", "account": account})
	_, err := s.client.Leads().Convert(t.Context(), lead, api.ConvertLeadRequest{
		Account: account, Contact: api.NewRecord, Opportunity: api.Fields{"name": "Nets"},
	}, 0)
	must(t, err)
	s.mustCreate(t, "opportunity", api.Fields{"name": "Over", "account": account, "stage": "Closed Lost"})

	var orders []string
	for i, f := range []api.Fields{
		{"required_date": "2026-11-10", "status": "open"},
		{"required_date": "2026-11-10", "shipped_date": "2026-11-12", "status": "shipped"},
		{"required_date": "2026-12-10"},
	} {
		f["account"], f["order_date"], f["number"] = account, fmt.Sprintf("2026-11-0%d", i+1), fmt.Sprint("O-", i+1)
		order := s.mustCreate(t, "order", f).Item.ID
		orders = append(orders, order)
		s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "2", "unit_price": "10 EUR", "description": "Net"})
	}
	s.mustCreate(t, "shipment", api.Fields{"order": orders[1], "carrier": "CTT", "tracking_number": "RR1", "shipped_date": "2026-11-12"})
	for i, f := range []api.Fields{
		{"due_date": "2026-11-20", "total": "30 EUR"},
		{"due_date": "2026-12-20", "total": "12.50 EUR"},
		{"due_date": "2026-12-20", "total": "7 USD"},
		{"total": "100 EUR", "status": "draft"},
	} {
		f["account"], f["invoice_date"], f["number"] = account, "2026-10-01", fmt.Sprint("I-", i+1)
		if f["status"] == nil {
			f["status"] = "issued"
		}
		s.mustCreate(t, "invoice", f)
	}
	s.mustCreate(t, "case", api.Fields{"subject": "Torn", "account": account, "number": "C-1"})
	s.mustCreate(t, "feedback", api.Fields{"kind": "nps", "score": 9, "account": account, "given_at": "2026-11-01T10:00:00Z", "order": orders[0]})

	o, _, err := s.client.Customers().Overview(t.Context(), "account", account, 2)
	must(t, err)
	if o.Record.Text("billing_address") != "Lisbon" || o.Record.Text("shipping_address") != "Porto" {
		t.Errorf("wrong addresses in account %+v", o.Record)
	}
	if len(o.Contacts.Items) != 2 || o.Contacts.More != 0 || o.Contacts.Items[0].Text("last_name") != "Costa" {
		t.Errorf("unexpected contacts: %+v", o.Contacts)
	}
	if len(o.Opportunities.Items) != 1 || o.Opportunities.Items[0].Text("name") != "Nets" || o.Opportunities.Items[0].Text("contact") != "Costa" {
		t.Errorf("unexpected open opportunities: %+v", o.Opportunities)
	}
	if len(o.Orders.Items) != 2 || o.Orders.More != 1 {
		t.Fatalf("got orders %+v, want 2 listed and 1 more", o.Orders)
	}
	lateOrder := o.Orders.Items[1]
	isSecondOrder := lateOrder.Record.Text("number") == "O-2" && lateOrder.Record.Text("total") == "20.00 EUR"
	hasLine := len(lateOrder.Lines) == 1 && lateOrder.Lines[0].Text("amount") == "20.00 EUR"
	hasShipment := len(lateOrder.Shipments) == 1 && lateOrder.Shipments[0].Text("tracking_number") == "RR1"
	if !isSecondOrder || lateOrder.DaysLate != 2 || !hasLine || !hasShipment || o.Orders.Items[0].DaysLate != 0 {
		t.Errorf("got order %+v, want O-2 shipped 2 days late", lateOrder)
	}
	if fmt.Sprint(o.Balance) != "[{{42.50 EUR} {30.00 EUR} <nil>} {{7.00 USD} {0.00 USD} <nil>}]" || len(o.Invoices.Items) != 2 || o.Invoices.More != 2 {
		t.Errorf("unexpected balance %v or invoices %+v", o.Balance, o.Invoices)
	}
	feedback := o.Feedback.Items
	hasPromoter := len(feedback) == 1 && feedback[0].Text("sentiment") == "promoter" && feedback[0].Text("order") == "O-1"
	if len(o.Cases.Items) != 1 || !hasPromoter {
		t.Errorf("unexpected cases %+v or feedback %+v", o.Cases, o.Feedback)
	}
	recent := o.Activities.Items
	hasNewest := len(recent) == 2 && recent[0].Text("subject") == "Thanks" && recent[1].Text("subject") == "Opening hours"
	if !hasNewest || o.Activities.More != 1 {
		t.Errorf("got activities %+v, want the 2 newest and 1 more", o.Activities)
	}
	nextPage, err := s.client.Customers().Activities(t.Context(), "account", account, o.Activities.Next, 2)
	must(t, err)
	if len(nextPage.Items) != 1 || nextPage.Items[0].Text("subject") != "First call" {
		t.Errorf("second page of activities: got %+v, want only the first call", nextPage)
	}

	fullOverview, _, err := s.client.Customers().Overview(t.Context(), "account", account, 0)
	must(t, err)
	if len(fullOverview.Orders.Items) != 3 || fullOverview.Orders.Items[2].DaysLate != 11 {
		t.Errorf("got orders %+v, want the unshipped one 11 days late", fullOverview.Orders.Items)
	}
	person, _, err := s.client.Customers().Overview(t.Context(), "contact", ana, 0)
	must(t, err)
	if person.Account == nil || person.Account.ID != account || len(person.Activities.Items) != 1 || person.Contacts.Items != nil {
		t.Errorf("unexpected contact overview: %+v", person)
	}
}

func TestOverview_BalanceIncludesOverpayments(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	issue := func(number, total string) string {
		return s.mustCreate(t, "invoice", api.Fields{"account": account, "number": number, "status": "issued",
			"invoice_date": "2026-10-01", "due_date": "2026-11-01", "total": total}).Item.ID
	}
	s.mustCreate(t, "payment", api.Fields{"number": "P-1", "invoice": issue("I-1", "1100 USD"), "payment_date": "2026-10-02", "amount": "1350 USD"})
	issue("I-2", "550 USD")
	o, _, err := s.client.Customers().Overview(t.Context(), "account", account, 1)
	must(t, err)
	if got, want := fmt.Sprint(o.Balance), "[{{300.00 USD} {300.00 USD} <nil>}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The won stages of another pipeline may have the names of open stages.
func TestOverview_NewWonStageKeepsOpenDeals(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	for name, stages := range map[string]map[string]string{"Retail": {"Prospecting": "open"}, "Fitting": {"Fitted": "won", "Prospecting": "won"}} {
		pipeline := s.mustCreate(t, "pipeline", api.Fields{"name": name}).Item.ID
		for stage, result := range stages {
			s.mustCreate(t, "stage", api.Fields{"pipeline": pipeline, "name": stage, "result": result})
		}
		s.mustCreate(t, "opportunity", api.Fields{"name": name, "account": account, "pipeline": name, "stage": "Prospecting"})
	}
	o, _, err := s.client.Customers().Overview(t.Context(), "account", account, 0)
	must(t, err)
	if got := o.Opportunities.Items; len(got) != 1 || got[0].Text("name") != "Retail" {
		t.Errorf("got %+v, want only the open deal", got)
	}
}

func TestOverview_Refuses(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	s.run(t, scenario{name: "unknown account", method: "GET", path: "/api/v1/account/" + missingID + "/overview", status: 404, code: "not_found"})
	s.run(t, scenario{name: "limit too high", method: "GET", path: "/api/v1/account/" + missingID + "/overview?limit=101", status: 400, code: "invalid"})
}

// fillWith commits sample requests until it has written at least the given number of records,
// or the requests run out.
func (s *testServer) fillWith(data *sample.Data, records int) {
	for req := range data.All() {
		s.mustCommit(req)
		if records -= len(req.Ops); records <= 0 {
			return
		}
	}
}

// BenchmarkOverview measures a full request for an account with 50 orders of 3 lines, 200 activities, 20
// contacts and 20 invoices, on a node with 500,000 records. The budget is 2 ms.
func BenchmarkOverview(b *testing.B) {
	s := newTestServer(b, nil)
	s.fillWith(sample.New(1, 1<<20, []sample.Site{{Name: "Lisbon", Country: "PT", Territory: "lis"}}, noon), 500_000)
	account := s.mustCreate(b, "account", api.Fields{"name": "Acme"}).Item.ID
	for i := range 50 {
		day := noon.AddDate(0, 0, -7*i).Format(time.DateOnly)
		order := s.mustCreate(b, "order", api.Fields{"account": account, "order_date": day, "required_date": day, "number": fmt.Sprint("B-", i)}).Item.ID
		for n := range 3 {
			s.mustCreate(b, "order_line", api.Fields{"order": order, "line_number": n + 1,
				"quantity": "2", "unit_price": "10 EUR", "tax_rate": "23", "description": "Tuna net, 20 m"})
		}
		s.mustCreate(b, "shipment", api.Fields{"order": order, "carrier": "CTT", "tracking_number": fmt.Sprint("RR", i)})
	}
	for i := range 20 {
		name, email := fmt.Sprint("Silva ", i), fmt.Sprintf("silva%d@acme.example", i)
		person := s.mustCreate(b, "contact", api.Fields{"account": account, "last_name": name, "email": email}).Item.ID
		s.mustCreate(b, "invoice", api.Fields{
			"account": account, "invoice_date": "2026-10-01", "due_date": "2026-11-01",
			"total": "30 EUR", "status": "issued", "number": fmt.Sprint("BI-", i),
		})
		for n := range 10 {
			at := noon.Add(-time.Duration(i*10+n) * time.Hour).Format(time.RFC3339)
			call := api.Fields{"contact": person, "kind": "call", "subject": "Asks when the nets come", "at": at}
			s.mustCreate(b, "activity", call)
		}
	}
	for _, limit := range []int{10, 50} {
		b.Run(fmt.Sprintf("sections of %d", limit), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r := httptest.NewRequest("GET", fmt.Sprintf("/api/v1/account/%s/overview?limit=%d", account, limit), nil)
				r.Header.Set("Authorization", "Bearer "+s.token)
				w := httptest.NewRecorder()
				s.server.Server.ServeHTTP(w, r)
				if w.Code != 200 {
					b.Fatal(w.Body)
				}
				b.SetBytes(int64(w.Body.Len()))
			}
		})
	}
}
