package httpapi

import (
	"fmt"
	"iter"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
	"github.com/tradepost-crm/tradepost/store"
)

// An account overview has everything that a customer may ask about on a call. The test clock is at noon on
// 2026-11-21.
func TestOverview(t *testing.T) {
	s := newSite(t, nil)
	s.mustCommit(catalog.Records("system"))
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme", "billing_address": map[string]string{"city": "Lisbon"}, "shipping_address": map[string]string{"city": "Porto"}}).Item.ID
	ana := s.mustCreate(t, "contact", api.Fields{"last_name": "Silva", "first_name": "Ana", "account": account}).Item.ID
	lead := s.mustCreate(t, "lead", api.Fields{"last_name": "Costa"}).Item.ID
	s.mustCreate(t, "activity", api.Fields{"kind": "call", "subject": "First call", "at": "2026-01-01T10:00:00Z", "lead": lead})
	s.mustCreate(t, "activity", api.Fields{"kind": "letter", "subject": "Thanks", "at": "2026-03-01T10:00:00Z", "contact": ana})
	s.mustCreate(t, "activity", api.Fields{"kind": "chat", "subject": "Opening hours", "at": "2026-02-01T10:00:00Z", "account": account})
	_, err := s.client.Convert(t.Context(), lead, api.ConversionText{Account: account, Contact: api.NewRecord, Opportunity: api.Fields{"name": "Nets"}}, 0)
	must(t, err)
	s.mustCreate(t, "opportunity", api.Fields{"name": "Over", "account": account, "stage": "Closed Lost"})

	var orders []string
	for i, f := range []api.Fields{
		{"required_date": "2026-11-10", "status": "open"}, {"required_date": "2026-11-10", "shipped_date": "2026-11-12", "status": "shipped"}, {"required_date": "2026-12-10"},
	} {
		f["account"], f["order_date"], f["number"] = account, fmt.Sprintf("2026-11-0%d", i+1), fmt.Sprint("O-", i+1)
		order := s.mustCreate(t, "order", f).Item.ID
		orders = append(orders, order)
		s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": "2", "unit_price": "10 EUR", "description": "Net"})
	}
	s.mustCreate(t, "shipment", api.Fields{"order": orders[1], "carrier": "CTT", "tracking_number": "RR1", "shipped_date": "2026-11-12"})
	for i, f := range []api.Fields{{"due_date": "2026-11-20", "total": "30 EUR"}, {"due_date": "2026-12-20", "total": "12.50 EUR"}, {"total": "7 USD"}, {"total": "100 EUR", "status": "draft"}} {
		f["account"], f["invoice_date"], f["number"] = account, "2026-10-01", fmt.Sprint("I-", i+1)
		if f["status"] == nil {
			f["status"] = "issued"
		}
		s.mustCreate(t, "invoice", f)
	}
	s.mustCreate(t, "case", api.Fields{"subject": "Torn", "account": account, "number": "C-1"})
	s.mustCreate(t, "feedback", api.Fields{"kind": "nps", "score": 9, "account": account, "given_at": "2026-11-01T10:00:00Z", "order": orders[0]})

	o, _, err := s.client.Overview(t.Context(), "account", account, 2)
	must(t, err)
	if o.Record.Text("billing_address") != "Lisbon" || o.Record.Text("shipping_address") != "Porto" {
		t.Errorf("the account is %+v", o.Record)
	}
	if len(o.People.Items) != 2 || o.People.More != 0 || o.People.Items[0].Text("last_name") != "Costa" {
		t.Errorf("contacts: %+v", o.People)
	}
	if len(o.Opportunities.Items) != 1 || o.Opportunities.Items[0].Text("name") != "Nets" || o.Opportunities.Items[0].Text("contact") != "Costa" {
		t.Errorf("open opportunities: %+v", o.Opportunities)
	}
	if len(o.Orders.Items) != 2 || o.Orders.More != 1 {
		t.Fatalf("orders: %+v", o.Orders)
	}
	late := o.Orders.Items[1]
	if late.Record.Text("number") != "O-2" || late.DaysLate != 2 || late.Record.Text("total") != "20.00 EUR" || len(late.Lines) != 1 || late.Lines[0].Text("amount") != "20.00 EUR" ||
		len(late.Shipments) != 1 || late.Shipments[0].Text("tracking_number") != "RR1" || o.Orders.Items[0].DaysLate != 0 {
		t.Errorf("an order that shipped late: %+v", late)
	}
	if fmt.Sprint(o.Balance) != "[{{42.50 EUR} {30.00 EUR}} {{7.00 USD} {0.00 USD}}]" || len(o.Invoices.Items) != 2 || o.Invoices.More != 2 {
		t.Errorf("balance %v, invoices %+v", o.Balance, o.Invoices)
	}
	if o.InAll != nil || o.Unrated != nil {
		t.Errorf("account without a currency: got total %v and missing rates %q, want neither", o.InAll, o.Unrated)
	}
	if len(o.Cases.Items) != 1 || len(o.Feedback.Items) != 1 || o.Feedback.Items[0].Text("standing") != "promoter" || o.Feedback.Items[0].Text("order") != "O-1" {
		t.Errorf("cases %+v, feedback %+v", o.Cases, o.Feedback)
	}
	if len(o.Activities.Items) != 2 || o.Activities.More != 1 || o.Activities.Items[0].Text("subject") != "Thanks" || o.Activities.Items[1].Text("subject") != "Opening hours" {
		t.Errorf("activities: %+v", o.Activities)
	}
	rest, err := s.client.Activities(t.Context(), "account", account, o.Activities.Next, 2)
	must(t, err)
	if len(rest.Items) != 1 || rest.Items[0].Text("subject") != "First call" {
		t.Errorf("the rest of the activities: %+v", rest)
	}

	all, _, err := s.client.Overview(t.Context(), "account", account, 0)
	must(t, err)
	if len(all.Orders.Items) != 3 || all.Orders.Items[2].DaysLate != 11 {
		t.Errorf("an overdue order that has not shipped: %+v", all.Orders.Items)
	}
	person, _, err := s.client.Overview(t.Context(), "contact", ana, 0)
	must(t, err)
	if person.Account == nil || person.Account.ID != account || len(person.Activities.Items) != 1 || person.People.Items != nil {
		t.Errorf("contact overview: %+v", person)
	}
}

// A customer who pays in dollars owes 42.50 EUR and 7 USD on 2026-11-21.
func TestOverview_AddsUpCurrencies(t *testing.T) {
	s := newSite(t, nil)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme", "currency": "USD"}).Item.ID
	ana := s.mustCreate(t, "contact", api.Fields{"last_name": "Silva", "account": account}).Item.ID
	for i, f := range []api.Fields{{"due_date": "2026-11-20", "total": "30 EUR"}, {"total": "12.50 EUR"}, {"total": "7 USD"}} {
		f["account"], f["contact"], f["invoice_date"], f["number"], f["status"] = account, ana, "2026-10-01", fmt.Sprint("I-", i+1), "issued"
		s.mustCreate(t, "invoice", f)
	}
	look := func(entity, id string) string {
		o, _, err := s.client.Overview(t.Context(), entity, id, 1)
		must(t, err)
		return fmt.Sprintf("%v %q %s", o.InAll, o.Unrated, o.RatesSince)
	}
	if got := look("account", account); got != `<nil> ["EUR"] ` {
		t.Errorf("without a rate: %s", got)
	}
	for day, rate := range map[string]string{"2026-11-01": "2", "2026-11-20": "1.111", "2026-11-22": "3"} {
		s.mustCreate(t, "exchange_rate", api.Fields{"base": "EUR", "currency": "USD", "valid_from": day, "rate": rate})
	}
	const want = `&{{54.22 USD} {33.33 USD}} [] 2026-11-20` // 42.5 × 1.111 = 47.2175
	if got := look("account", account); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := look("contact", ana); got != want {
		t.Errorf("contact overview: %s, want %s", got, want)
	}
}

func TestOverview_Refuses(t *testing.T) {
	s := newSite(t, nil)
	s.run(t, scenario{name: "unknown account", method: "GET", path: "/api/v1/account/" + none + "/overview", status: 404, code: "not_found"})
	s.run(t, scenario{name: "limit too high", method: "GET", path: "/api/v1/account/" + none + "/overview?limit=101", status: 400, code: "invalid"})
}

// fillWith applies sample requests in batches until the store has the given number of records.
func (d *desk) fillWith(data *sample.Data, records int) {
	next, stop := iter.Pull(data.All())
	defer stop()
	made, more := 0, true
	for made < records && more {
		must(d.tb, d.base.Update(func(tx *store.Tx) error {
			rev, err := tx.Rev()
			for n := 0; err == nil && n < 500; n++ {
				req, ok := next()
				if more = ok; !ok {
					break
				}
				m := req.Mutation(farNode, deskLineage)
				d.seq++
				rev++
				m.Seq, m.HLC = d.seq, crm.NewHLC(d.now.UnixMilli())
				dec, derr := decide.Decide(tx, m, decide.Env{Rev: rev, HLC: m.HLC, Home: deskTerritory, Admin: true, Lineage: deskLineage, Business: rule.Business{}})
				if err = derr; err == nil && dec.Outcome.Kind != crm.Accepted {
					err = fmt.Errorf("%s: %s", req.Intent, dec.Outcome.Message)
				}
				for _, r := range dec.Writes {
					if err == nil {
						err = tx.Put(r)
					}
				}
				made += len(dec.Writes)
			}
			if err == nil {
				err = tx.SetRev(rev)
			}
			return err
		}))
	}
}

// BenchmarkOverview measures a full request for an account with 50 orders of 3 lines, 200 activities, 20
// contacts and 20 invoices, on a node with 500,000 records. The budget is 2 ms.
func BenchmarkOverview(b *testing.B) {
	s := newSite(b, nil)
	s.mustCommit(catalog.Records("system"))
	s.fillWith(sample.New(1, 1<<20, []sample.Site{{Name: "Lisbon", Country: "PT", Territory: "lis"}}, noon), 500_000)
	account := s.mustCreate(b, "account", api.Fields{"name": "Acme"}).Item.ID
	for i := range 50 {
		day := noon.AddDate(0, 0, -7*i).Format(time.DateOnly)
		order := s.mustCreate(b, "order", api.Fields{"account": account, "order_date": day, "required_date": day, "number": fmt.Sprint("B-", i)}).Item.ID
		for n := range 3 {
			s.mustCreate(b, "order_line", api.Fields{"order": order, "line_number": n + 1, "quantity": "2", "unit_price": "10 EUR", "tax_rate": "23", "description": "Tuna net, 20 m"})
		}
		s.mustCreate(b, "shipment", api.Fields{"order": order, "carrier": "CTT", "tracking_number": fmt.Sprint("RR", i)})
	}
	for i := range 20 {
		person := s.mustCreate(b, "contact", api.Fields{"account": account, "last_name": fmt.Sprint("Silva ", i), "email": fmt.Sprintf("silva%d@acme.example", i)}).Item.ID
		s.mustCreate(b, "invoice", api.Fields{"account": account, "invoice_date": "2026-10-01", "due_date": "2026-11-01", "total": "30 EUR", "status": "issued", "number": fmt.Sprint("BI-", i)})
		for n := range 10 {
			s.mustCreate(b, "activity", api.Fields{"contact": person, "kind": "call", "subject": "Asks when the nets come", "at": noon.Add(-time.Duration(i*10+n) * time.Hour).Format(time.RFC3339)})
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
