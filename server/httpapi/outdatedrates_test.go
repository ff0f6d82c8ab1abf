package httpapi_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestOutdatedRates_UseTheLookupOfIssuing(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	s.do(t, "system", "POST", "/api/v1/schema", `{"entities":[{"name":"exchange_rate","fields":[{"name":"base","default":"JPY"}]}]}`, 200)
	addRate := func(day, base, rate, currency string) {
		s.add("exchange_rate", `{"base":%q,"currency":%q,"valid_from":%q,"rate":%q}`, base, currency, day, rate)
	}
	names := map[string]string{}
	issue := func(name, account, day, currency string) {
		id := s.add("invoice", `{"account":%q,"invoice_date":%q,"currency":%q}`, account, day, currency)
		s.add("invoice_line", `{"invoice":%q,"quantity":"1","unit_price":"100 %s"}`, id, currency)
		s.do(t, "system", "PATCH", "/api/v1/invoice/"+id, `{"status":"issued"}`, 200)
		names[id] = name
	}
	wantListed := func(since string, want ...string) {
		t.Helper()
		var r api.OutdatedRatesReport
		s.get("analytics/outdated-rates?since="+since, &r)
		var got []string
		for _, item := range r.Items {
			got = append(got, names[item.Invoice.ID])
		}
		if !slices.Equal(got, want) {
			t.Errorf("since %s: got %q, want %q", since, got, want)
		}
	}
	addRate("2026-03-01", "EUR", "168.15", "JPY")
	addRate("2026-03-01", "JPY", "0.0063", "USD")
	addRate("2026-03-01", "EUR", "0.85", "GBP")
	addRate("2026-03-01", "CHF", "200", "JPY")
	issue("before the change", s.acme, "2026-03-04", "EUR")
	issue("to yen", s.acme, "2026-03-05", "EUR")
	issue("from yen", s.acme, "2026-03-06", "USD")
	issue("through euros", s.acme, "2026-03-07", "GBP")
	issue("same rate", s.acme, "2026-03-08", "CHF")
	issue("hidden", s.hidden, "2026-03-09", "EUR")
	wantListed("2026-03-01")

	addRate("2026-03-05", "EUR", "171.07", "JPY")
	addRate("2026-03-05", "JPY", "0.0065", "USD")
	addRate("2026-03-05", "JPY", "0.005", "CHF")
	wantListed("2026-03-01", "through euros", "from yen", "to yen")
	wantListed("2026-03-07", "through euros")
}
