package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// invoice adds an invoice with one line for each product, and returns its ID.
func (s salesAnalysisTest) invoice(account, date, status string, euros int, products ...string) string {
	id := s.add("invoice", `{"account":%q,"invoice_date":%q,"currency":"EUR"}`, account, date)
	s.finishDocument("invoice", id, status, euros, products)
	return id
}

func (s salesAnalysisTest) credit(invoice, date, status string, euros int, products ...string) {
	id := s.add("credit_note", `{"invoice":%q,"credit_date":%q,"currency":"EUR"}`, invoice, date)
	s.finishDocument("credit_note", id, status, euros, products)
}

func (s salesAnalysisTest) finishDocument(entity, id, status string, euros int, products []string) {
	for _, p := range products {
		s.add(entity+"_line", `{%q:%q,"product":%q,"quantity":"1","unit_price":"%d EUR","tax_rate":"20"}`, entity, id, p, euros)
	}
	s.do(s.t, "system", "PATCH", "/api/v1/"+entity+"/"+id, fmt.Sprintf(`{"status":%q}`, status), 200)
}

func TestInsights_UseInvoicesNetOfCreditNotes(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	tea, other := s.add("product", `{"name":"Tea"}`), s.add("account", `{"name":"Other"}`)
	s.add("exchange_rate", `{"base":"EUR","currency":"USD","valid_from":"2020-01-01","rate":"2"}`)
	s.add("exchange_rate", `{"base":"EUR","currency":"USD","valid_from":"2026-10-02","rate":"3"}`)
	var invoices []string
	for month := range 10 {
		invoices = append(invoices, s.invoice(s.acme, fmt.Sprintf("2026-%02d-01", month+1), "issued", 100, tea))
	}
	s.credit(invoices[0], "2026-10-05", "issued", 30, tea)
	s.credit(s.invoice(other, "2026-10-01", "issued", 9, tea), "2026-10-06", "issued", 2, tea)
	s.credit(s.invoice(s.hidden, "2026-10-01", "issued", 1000, tea), "2026-10-06", "issued", 500, tea)
	s.credit(invoices[9], "2026-11-02", "issued", 50, tea)
	for _, status := range []string{"draft", "void"} {
		s.invoice(s.acme, "2026-10-01", status, 1000, tea)
		s.credit(invoices[1], "2026-10-05", status, 40, tea)
	}
	s.order(s.acme, "2026-10-01", "draft", 1000)

	for query, want := range map[string][2]float64{ // January and October
		"": {100, 77}, "currency=USD": {200, 154}, "measure=orders": {1, 2},
		"filter=" + url.QueryEscape(`account.name == "Acme"`): {100, 70},
	} {
		var f api.Forecast
		if s.get("analytics/forecast?"+query, &f); f.Source != "invoices" || [2]float64{f.History[0].Value, f.History[9].Value} != want {
			t.Errorf("%s: got %s %+v, want %v", query, f.Source, f.History, want)
		}
	}
	for by, want := range map[string]string{"account": "invoice 100 77 Acme -30", "product": "invoice_line 100 77 Tea -23"} {
		var r api.Trends
		s.get("analytics/trends?days=31&as_of=2026-10-31&by="+by, &r)
		if got := fmt.Sprintln(r.Entity, r.Total.Previous.Value, r.Total.Current.Value, r.Shrank[0].Name, r.Shrank[0].Change); got != want+"\n" {
			t.Errorf("by %s: got %s, want %s", by, got, want)
		}
		if n, _ := s.drillDown(r.Entity, r.Total.Current.Filter); n != 2 {
			t.Errorf("by %s: the filter selects %d records, want 2", by, n)
		}
	}

	s.order(s.acme, "2026-10-01", "open", 5)
	s.wantErrors(map[string]string{"forecast": "insufficient_data", "forecast?source=quotes": "invoices"})
	s.get("analytics/forecast?source=invoices", new(api.Forecast))
}

// Every route that is measured as a report must say what it covers. The data has invoices and no orders.
func TestAggregates_StateTheirBasis(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	tea, cups := s.add("product", `{"name":"Tea"}`), s.add("product", `{"name":"Cups"}`)
	for i := range 60 {
		account := s.add("account", `{"name":"Customer %d"}`, i)
		for j := range 1 + i%4 {
			date := noon.AddDate(0, 0, -400+i*3+j*(10+i*i%60)).Format(time.DateOnly)
			s.invoice(account, date, "issued", (10+i%7*9)*(3+(i+j*j)%4), []string{tea, cups}[:1+i%2]...)
		}
		for j, stage := range []string{"Closed Won", "Closed Lost"} {
			s.add("opportunity", `{"name":"Deal","account":%q,"stage":%q,"amount":"%d EUR","close_date":"2026-01-01"}`, account, stage, 10+i+9*j)
		}
	}
	campaign, dashboard := s.add("campaign", `{"name":"Spring","audience":"contact"}`), s.add("dashboard", `{"name":"All","shared":true}`)
	s.add("dashboard_card", `{"dashboard":%q,"report":%q}`, dashboard, s.add("saved_report", `{"name":"All","entity":"account","shared":true}`))
	complete := strings.NewReplacer("campaign/{id}", "campaign/"+campaign, "dashboards/{id}", "dashboards/"+dashboard,
		"/reports", "/reports?entity=invoice", "/tags", "/tags?entity=account", "/scores", "/scores?entity=opportunity&fields=amount")
	var checked []string
	for _, r := range s.server.APIRoutes() {
		if r.QueryKind != "report" {
			continue
		}
		checked = append(checked, r.ID)
		if r.Allow == httpapi.Admins { // their results are partial only at a branch
			if !r.OutputType.Implements(reflect.TypeFor[interface{ Covers() *api.Coverage }]()) {
				t.Errorf("the result of %s does not embed api.Basis", r.Path)
			}
			continue
		}
		path := complete.Replace(r.Path)
		status, body := s.request(s.ana, r.Method, path, "")
		if status != 200 || !strings.Contains(body, `"coverage":{"territories":[{"code":"lis","name":"Lisbon"}],"limited_by":"role"}`) {
			t.Errorf("%s does not state its coverage; see app.Reader.Basis: %.400s", path, body)
		}
		if r.OutputType.Implements(reflect.TypeFor[interface{ SalesSource() string }]()) && !strings.Contains(body, `"source":"invoices"`) {
			t.Errorf("%s does not state its source: %.400s", path, body)
		}
		if _, body := s.request("system", r.Method, path, ""); strings.Contains(body, `"coverage":{`) {
			t.Errorf("%s is complete, but states a coverage: %.400s", path, body)
		}
	}
	if !slices.Contains(checked, "run_report") {
		t.Errorf("checked only %v", checked)
	}
}

func TestReport_CoverageNamesTheOwners(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	for _, level := range []string{"own", "team"} {
		s.ana = level + "@example.com"
		s.add("permission", `{"role":%q,"entity":"account","read":%[1]q,"export":%[1]q}`, level)
		s.add("user", `{"name":"User","email":%q,"roles":[%q],"site":"lisbon"}`, s.ana, level)
		var r struct{ Coverage json.RawMessage }
		if s.get("reports?entity=account", &r); string(r.Coverage) != `{"owners":"`+level+`"}` {
			t.Errorf("%s: got %s", level, r.Coverage)
		}
		csv := s.do(t, s.ana, "GET", "/api/v1/reports/file?format=csv&entity=account&group=tags", "", 200)
		if !strings.Contains(csv, "shared with you. A record can be in several groups") {
			t.Errorf("%s: the file does not state its basis: %s", level, csv)
		}
	}
}
