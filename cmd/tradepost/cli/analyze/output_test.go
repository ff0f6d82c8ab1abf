package analyze

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestCSV_EscapesTextAndKeepsNumbers(t *testing.T) {
	table := trendsRows(api.Trends{Currency: "EUR",
		Grew:   []api.Trend{{Name: "=SUM(1,2)", Current: api.SalesPeriod{Value: 25000000.25}, Change: 25000000.25}},
		Shrank: []api.Trend{{Name: "Toner", Previous: api.SalesPeriod{Value: 2}, Change: -2, Growth: new(-1.0)}}})
	const want = `name,previous,current,change,growth,currency
"'=SUM(1,2)",0,25000000.25,25000000.25,,EUR
Toner,2,0,-2,-1,EUR
`
	var got strings.Builder
	if err := table.write(&got); err != nil || got.String() != want {
		t.Errorf("got %q, %v, want %q", got.String(), err, want)
	}
}

func TestNumbersMatchTheWebApp(t *testing.T) {
	for amount, want := range map[float64]string{6222.5: "6,223", -6222.5: "-6,223", -0.2: "0"} {
		if got := wholeAmount(amount, ""); got != want {
			t.Errorf("%v: got %s, want %s", amount, got, want)
		}
	}
	const want = "relative error 5.8%, better than 7.8%"
	if got := formatBacktest(&api.Backtest{Metric: "wape", Model: 0.058, Baseline: 0.078}); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// checkLines checks that the output has each line, ignoring the widths of columns.
func checkLines(t *testing.T, out *strings.Builder, want ...string) {
	t.Helper()
	lines := map[string]bool{}
	for line := range strings.Lines(out.String()) {
		lines[strings.Join(strings.Fields(line), " ")] = true
	}
	for _, line := range want {
		if !lines[line] {
			t.Errorf("missing %q in:\n%s", line, out)
		}
	}
}

func TestWriteForecast(t *testing.T) {
	r := api.Forecast{Measure: "orders", Period: "week", Method: api.Smoothing{Phi: 0.9, Season: 52},
		History:  []api.SalesPeriod{{From: "2026-01-05", Value: 8}, {From: "2026-01-12", Value: 9}},
		Forecast: []api.ForecastPeriod{{Low80: 7, High80: 13, Low95: 5, High95: 15}},
		Partial:  &api.SalesPeriod{Value: 3}, Tested: &api.ForecastTest{Coverage: 0.75}}
	r.Source, r.Forecast[0].From, r.Forecast[0].Value = "invoices", "2026-01-19", 10
	var out strings.Builder
	writeForecast(&out, r)
	rows := forecastRows(r)
	if err := rows.write(&out); err != nil {
		t.Fatal(err)
	}
	checkLines(t, &out, "WEEK INVOICES 80% INTERVAL 95% INTERVAL", "2026-01-19 10.0 7.0 to 13.0 5.0 to 15.0",
		"Exponential smoothing (level, damped trend, season of 52 weeks) of 2 weeks from 2026-01-05.",
		"The first week has 3 so far, which the forecast does not use.",
		"The 80% interval contained 75% of the actual values.", "2026-01-12,9,,,,,,", "2026-01-19,,10,7,13,5,15,")
	r.Method.Baseline = "seasonal_naive"
	if got := describeMethod(r); !strings.HasPrefix(got, "The forecast repeats the last 52 weeks,") {
		t.Errorf("with a baseline: got %q", got)
	}
}

func TestWriteTrends_SaysWhatIsLeftOut(t *testing.T) {
	trend := api.Trend{Previous: api.SalesPeriod{Value: 800}, Current: api.SalesPeriod{Value: 1000}, Change: 200, Growth: new(0.25)}
	var out strings.Builder
	writeTrends(&out, api.Trends{By: "region", Grew: []api.Trend{trend}, Total: trend, Omitted: 2,
		MissingRates: []api.MissingRate{{Records: 1, Currency: "CHF"}}})
	checkLines(t, &out, "(empty) 800 1,000 200 +25%", "total 800 1,000 200 +25%", "Excludes 1 record in CHF: no exchange rate.",
		"The total includes 2 groups not listed here; raise --limit to list more.")
}

func TestWriteRules(t *testing.T) {
	r := api.AssociationRules{Orders: 200, Products: 9, Total: 4, Items: []api.AssociationRule{{
		If: []api.RecordRef{{Title: "Desk"}, {Title: "Lamp"}}, Then: api.RecordRef{Title: "Chair"},
		Orders: 10, Support: 0.05, Confidence: 0.5, Lift: 2}}}
	r.Source = "orders"
	var out strings.Builder
	writeRules(&out, r)
	rows := ruleRows(r)
	if err := rows.write(&out); err != nil || rows.omitted != 3 {
		t.Errorf("got %d omitted rules, %v, want 3", rows.omitted, err)
	}
	checkLines(t, &out, "Desk + Lamp Chair 10 0.0500 0.500 2.00", "Desk + Lamp,Chair,10,0.05,0.5,2",
		"Showing 1 of 4 rules, from 200 orders with 9 products.")
}

func TestWriteSuggestions(t *testing.T) {
	var out strings.Builder
	if writeSuggestions(&out, api.Suggestions{}, true); !strings.HasPrefix(out.String(), "No suggestions:") {
		t.Errorf("without suggestions: got %q", &out)
	}
	desk := api.RecordRef{Title: "Desk"}
	r := api.Suggestions{Note: "Few orders.", Items: []api.Suggestion{
		{Product: api.RecordRef{Title: "Lamp"}, Kind: "cross_sell", Because: desk, Count: 3, Of: 4, Confidence: 0.75, Lift: 2},
		{Product: api.RecordRef{Title: "Desk XL"}, Kind: "up_sell", Because: desk, Count: 2, Of: 8, Confidence: 0.25}}}
	r.Source = "orders"
	writeSuggestions(&out, r, true)
	checkLines(t, &out, "Lamp cross-sell 0.750 in 3 of 4 orders with Desk (lift 2.0)",
		"Desk XL up-sell 0.250 2 of 8 customers switched to it from Desk", "Few orders.")
}

func TestWriteReferenceImport_DoesNotRoundUpToAFullMatch(t *testing.T) {
	join := api.ReferenceJoin{Records: 1000, Matched: 999, Unmatched: []string{"X1"}}
	join.Name, join.Entity, join.Field = "area", "lead", "zip"
	table := api.ReferenceTable{Name: "census", Key: "code", Rows: 7, Joins: []api.ReferenceJoin{join},
		Columns: []api.ReferenceColumn{{Name: "income", Kind: "decimal"}}}
	var out strings.Builder
	writeReferenceImport(&out, api.ReferenceImport{Table: table, Created: 4, Updated: 3, Deleted: 2, Duplicates: 1, DuplicateKeys: []string{"A1"}})
	checkLines(t, &out, "Rows: 4 created, 3 updated, 2 deleted", "Skipped 1 row with a duplicate key: A1",
		"Columns: code (key), income (decimal)", "census 7 area lead.zip 999 of 1000 (99%) 0 X1")
}

func TestModelStatus(t *testing.T) {
	fit := func(loss float64) *api.ModelFit {
		return &api.ModelFit{Backtest: &api.Backtest{Model: loss, Baseline: 2}}
	}
	for want, m := range map[string]api.Model{
		"fitting":                                {Pending: true, Error: "no data"},
		"fit failed":                             {Error: "no data"},
		"refit failed; previous parameters kept": {Fit: fit(1), Error: "no data"},
		"ready; not back-tested":                 {Fit: &api.ModelFit{}},
		"ready; no better than the baseline":     {Fit: fit(2)},
		"ready":                                  {Fit: fit(1)},
	} {
		if got := modelStatus(m); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
