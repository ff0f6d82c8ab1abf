package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
)

func applySpec(t *testing.T, c *client.Client, entity, field string) error {
	var spec schemadiff.Spec
	must(t, json.Unmarshal(fmt.Appendf(nil, `{"entities": [{"name": %q, "fields": [%s]}]}`, entity, field), &spec))
	_, err := c.Schema().Apply(t.Context(), spec, false)
	return err
}

// newEuroServer returns a company in EUR. Today, 1 EUR is 160 JPY or 0.30 KWD.
func newEuroServer(t *testing.T) *testServer {
	s := newTestServer(t, nil)
	must(t, applySpec(t, s.client, "exchange_rate", `{"name": "base", "default": "EUR"}`))
	for _, r := range [][3]string{{"JPY", "2020-01-01", "1"}, {"JPY", "2021-01-01", "160"}, {"JPY", "2999-01-01", "2"}, {"KWD", "2020-01-01", "0.3"}} {
		s.mustCreate(t, "exchange_rate", api.Fields{"currency": r[0], "valid_from": r[1], "rate": r[2]})
	}
	return s
}

func TestAmounts_ListsAndReportsCompareValues(t *testing.T) {
	t.Parallel()
	s := newEuroServer(t)
	must(t, applySpec(t, s.client, "opportunity", `{"name": "fee", "kind": "decimal", "money": true, "indexed": true}`))
	for name, amount := range map[string]any{"a": "16000 JPY", "b": "500", "c": "300 KWD", "d": "7000 AUD", "e": nil} {
		s.mustCreate(t, "opportunity", api.Fields{"name": name, "amount": amount, "fee": amount})
	}
	list := func(filter, sort string) (names string) {
		for item, err := range s.client.Records().List(t.Context(), "opportunity", client.Query{Filter: filter, Sort: sort, Limit: 2}) {
			must(t, err)
			names += item.Text("name")
		}
		return names
	}
	report := func(q api.ReportQuery) (names string) {
		q.Entity, q.Group, q.Measure = "opportunity", "name", "sum(amount) as total"
		r, _, err := s.client.Reports().Run(t.Context(), q)
		must(t, err)
		for _, row := range r.Rows {
			names += strings.Trim(string(row[0]), `"`)
		}
		return names
	}
	check := func(what, got, want string) {
		if got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
	for filter, want := range map[string]string{
		`amount > 900`: "c", `fee > "900 EUR"`: "c", `amount >= "80000 JPY"`: "bc", `amount < 100`: "", `amount <= 100`: "a",
		`amount != 100`: "bcde", `fee in [100, 1000]`: "ac", `amount > 0`: "abcd", `amount > "1 AUD"`: "d", `fee.currency == "EUR"`: "b",
	} {
		check("list of "+filter, list(filter, "name"), want)
		check("report of "+filter, report(api.ReportQuery{Filter: filter, Currency: "off"}), want)
	}
	for sign, want := range map[string]string{"": "abcde", "-": "cbade"} {
		check(sign+"amount", list("", sign+"amount"), want)
		check(sign+"fee", list("", sign+"fee"), want)
		check(sign+"total", report(api.ReportQuery{Sort: sign + "total", Currency: "off"}), want)
	}
	for query, want := range map[string][]string{
		"":                                   {`"rows":[["EUR",{"amount":"1600.00","currency":"EUR"}]]`, `"missing_rates":[{"currency":"AUD","records":1`},
		"&group=amount.currency+as+currency": {`["AUD","AUD",{"amount":"7000.00"`},
	} {
		path := "/api/v1/reports?entity=opportunity&measure=sum(amount)" + query
		s.run(t, scenario{name: "total" + query, method: "GET", path: path, status: 200, want: want})
	}
	check("having", report(api.ReportQuery{Having: "total > 400"}), "bc")
	check("having, converted without dates", report(api.ReportQuery{Having: "total > 400", Currency: "JPY"}), "bc")
}

func TestAmounts_RulesCompareValues(t *testing.T) {
	t.Parallel()
	s := newEuroServer(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme", "credit_limit": "900"}).Item.ID
	for _, condition := range []string{`amount < 900`, `!(amount * 2 > 1800)`, `-amount > "-270 KWD"`, `amount < account.credit_limit`} {
		s.mustCreate(t, "rule", api.Fields{"name": condition, "entity": "opportunity", "kind": "validation", "message": "too large",
			"expression": fmt.Sprintf("%s || name != %q", condition, condition)})
		for amount, want := range map[string]string{"16000 JPY": "<nil>", "300 KWD": "too large", "1 AUD": "no exchange rate from AUD to EUR"} {
			_, err := s.client.Records().Create(t.Context(), "opportunity", api.Fields{"name": condition, "account": account, "amount": amount}, 0)
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s with %s: got %v, want %s", condition, amount, err, want)
			}
		}
	}
	s.mustCreate(t, "opportunity", api.Fields{"name": "no rule needs a rate", "amount": "1 AUD"})
}

func TestAmounts_CursorAndIndexFollowRates(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	must(t, applySpec(t, s.client, "exchange_rate", `{"name": "base", "default": "EUR"}`))
	must(t, applySpec(t, s.client, "opportunity", `{"name": "fee", "kind": "decimal", "money": true, "indexed": true}`))
	for _, fee := range []string{"5 USD", "1000 EUR"} {
		s.mustCreate(t, "opportunity", api.Fields{"name": fee, "fee": fee})
	}
	page, _, err := s.client.Records().Page(t.Context(), "opportunity", client.Query{Sort: "-fee", Limit: 1})
	must(t, err)
	if got := page.Items[0].Text("name"); got != "1000 EUR" {
		t.Errorf("%s is first, although it has no rate", got)
	}
	next := "/api/v1/opportunity?sort=-fee&cursor=" + page.Next
	s.run(t, scenario{name: "same rates", method: "GET", path: next, status: 200})
	s.mustCreate(t, "exchange_rate", api.Fields{"currency": "USD", "valid_from": "2020-01-01", "rate": "0.001"})
	s.run(t, scenario{name: "new rate", method: "GET", path: next, status: 400, code: "invalid"})
}

func TestAmounts_NeedISOCurrencies(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	for field, status := range map[string]int{`"credit_limit": "5 EUX"`: 400, `"currency": "€"`: 400, `"currency": "XCG"`: 201} {
		s.run(t, scenario{name: field, method: "POST", path: "/api/v1/account", body: `{"name": "A", ` + field + `}`, status: status})
	}
}

func TestAmounts_CurrencyChangeConvertsLines(t *testing.T) {
	t.Parallel()
	s := newEuroServer(t)
	account := s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID
	order := s.mustCreate(t, "order", api.Fields{"account": account, "number": "1", "order_date": "2026-01-05", "freight": "5"}).Item.ID
	s.mustCreate(t, "order_line", api.Fields{"order": order, "quantity": 1, "unit_price": "100"})
	s.run(t, scenario{name: "to JPY", method: "PATCH", path: "/api/v1/order/" + order, body: `{"currency": "JPY"}`, status: 200,
		want: []string{`"total":{"amount":"16800","currency":"JPY"}`}})
}
