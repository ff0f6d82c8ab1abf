package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app/reports"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Amounts are converted at the exchange rate of the order date, unless the report names another date
// field.
func TestReport_InOneCurrency(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	acme := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	for day, rate := range map[string]string{"2026-10-01": "1.25", "2026-11-01": "2"} {
		s.mustCreate(t, "exchange_rate", api.Fields{"base": "EUR", "currency": "USD", "valid_from": day, "rate": rate})
	}
	for number, price := range map[string]string{"1": "100 EUR", "2": "10 USD", "3": "5 AUD"} {
		order := s.mustCreate(t, "order", api.Fields{"account": acme, "number": number, "order_date": "2026-10-10", "required_date": "2026-11-10"}).Item.ID
		s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": 3, "unit_price": price})
	}
	for _, c := range []struct{ entity, measure, date, want string }{
		{"order", "sum(total)", "", `[["EUR",{"amount":"324.00","currency":"EUR"}]] order_date [{AUD 1 2026-10-10 2026-10-10}]`},
		{"order", "sum(total)", "required_date", `[["EUR",{"amount":"315.00","currency":"EUR"}]] required_date [{AUD 1 2026-11-10 2026-11-10}]`},
		{"order_line", "sum(quantity*unit_price)", "", `[["EUR",{"amount":"324.00","currency":"EUR"}]] order.order_date [{AUD 1 2026-10-10 2026-10-10}]`},
	} {
		r, _, err := s.client.Reports().Run(t.Context(), api.ReportQuery{Entity: c.entity, Measure: c.measure, Currency: "EUR", RateDate: c.date})
		must(t, err)
		rows, err := json.Marshal(r.Rows)
		must(t, err)
		if got := string(rows) + " " + r.RateDate + " " + fmt.Sprint(r.MissingRates); got != c.want {
			t.Errorf("%s by %q:\n%s, want\n%s", c.entity, c.date, got, c.want)
		}
	}
	s.run(t, scenario{name: "organization has no default currency",
		method: "GET", path: "/api/v1/reports?entity=order&measure=sum(total)&currency=own",
		status: 400, code: "invalid"})
	s.run(t, scenario{name: "rate date without currency",
		method: "GET", path: "/api/v1/reports?entity=order&rate_date=order_date",
		status: 400, code: "invalid"})
}

func TestReport_SaysHowManyRowsItOmits(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for n := 0; n < reports.MaxRows+2; {
		m := api.MutationRequest{Intent: "test"}
		for ; n < reports.MaxRows+2 && len(m.Ops) < 250; n++ {
			name := fmt.Appendf(nil, `"p%d"`, n)
			m.Ops = append(m.Ops, crm.OpJSON{Op: "create", Entity: "product", Fields: map[string]json.RawMessage{"name": name, "code": name}})
		}
		_, err := s.client.Records().Mutate(t.Context(), m, 0)
		must(t, err)
	}
	for limit, want := range map[int]int{0: 2, 10: 0} {
		r, _, err := s.client.Reports().Run(t.Context(), api.ReportQuery{Entity: "product", Group: "name", Measure: "count", Limit: limit})
		must(t, err)
		if r.Omitted != want {
			t.Errorf("with limit %d it has %d rows and omits %d, want %d", limit, len(r.Rows), r.Omitted, want)
		}
	}
}

func TestReport_SavesAndExportsFormulas(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for name, days := range map[string][]string{"Acme": {"2026-01-05", "2026-03-02", "2026-03-09", "2026-03-10"}, "Bolt": {"2026-01-12", "2026-02-03"}} {
		account := s.mustCreate(t, "account", api.Fields{"name": name}).Item.ID
		for _, day := range days {
			s.mustCreate(t, "order", api.Fields{"account": account, "number": day, "order_date": day})
		}
	}
	saved := api.SavedReport{Name: "Busiest day", Entity: "order", Group: "since_first(order_date, account):month, order_date:weekday",
		Measure: "count, retention(count_distinct(account))", Having: "nope > 1", Top: 1}
	var wait client.Wait
	if _, err := s.client.Reports().Save(t.Context(), saved, wait); crm.CodeOf(err) != crm.CodeInvalid {
		t.Fatalf("saving an invalid having filter: %v", err)
	}
	saved.Having = "since_first(order_date, account):month != 1"
	_, err := s.client.Reports().Save(t.Context(), saved, wait)
	must(t, err)
	list, err := s.client.Reports().List(t.Context())
	must(t, err)
	var file strings.Builder
	index := slices.IndexFunc(list, func(r api.SavedReport) bool { return r.Name == saved.Name })
	must(t, s.client.Reports().Download(t.Context(), list[index], "csv", "en", &file))
	const want = "Order date (periods since first),Order date,Count,Distinct count of Account (retention)\n0,Monday,2,100\n2,Monday,2,50\nTotal,,5,\n"
	if got := strings.ReplaceAll(file.String(), "\r", ""); !strings.Contains(got, want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
