package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A salesAnalysisTest has a salesperson, ana, who can read the account acme but not the account hidden.
type salesAnalysisTest struct {
	*permissionMatrix
	t                 *testing.T
	ana, acme, hidden string
}

func newSalesAnalysisTest(t *testing.T) salesAnalysisTest {
	s := salesAnalysisTest{permissionMatrix: newRBACServer(t), t: t, ana: "ana@example.com"}
	s.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	s.add("user", `{"name":"Ana","email":%q,"roles":["sales"],"site":"lisbon"}`, s.ana)
	s.acme, s.hidden = s.add("account", `{"name":"Acme"}`), s.add("account", `{"name":"Hidden","territory":"osl"}`)
	return s
}

func (s salesAnalysisTest) add(entity, format string, args ...any) string {
	s.t.Helper()
	return s.create(s.t, "system", entity, format, args...)
}

func (s salesAnalysisTest) order(account, date, status string, euros int) {
	s.add("order", `{"account":%q,"order_date":%q,"status":%q,"total":"%d EUR"}`, account, date, status, euros)
}

func (s salesAnalysisTest) get(path string, out any) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.do(s.t, s.ana, "GET", "/api/v1/"+path, "", 200)), out))
}

func (s salesAnalysisTest) wantErrors(texts map[string]string) {
	s.t.Helper()
	for path, want := range texts {
		if status, body := s.request(s.ana, "GET", "/api/v1/analytics/"+path, ""); status/100 != 4 || !strings.Contains(body, want) {
			s.t.Errorf("%s: got %d %s, want %q", path, status, body, want)
		}
	}
}

// drillDown returns the number of records in a list, and the sum of their totals or amounts.
func (s salesAnalysisTest) drillDown(entity, filter string) (n int, sum float64) {
	s.t.Helper()
	type money struct {
		Amount float64 `json:"amount,string"`
	}
	var page struct {
		Items []struct{ Total, Amount money }
	}
	s.get(entity+"?filter="+url.QueryEscape(filter), &page)
	for _, item := range page.Items {
		sum += item.Total.Amount + item.Amount.Amount
	}
	return len(page.Items), sum
}

func (s salesAnalysisTest) wantDrillDown(entity string, periods ...api.SalesPeriod) {
	s.t.Helper()
	for _, p := range periods {
		if _, sum := s.drillDown(entity, p.Filter); sum != p.Value {
			s.t.Errorf("the records of %+v add up to %v", p, sum)
		}
	}
}

func TestInsights_RevenueExcludesTax(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	for month := range 12 {
		s.add("order", `{"account":%q,"order_date":%q,"status":"open","total":"120 EUR","tax_amount":"20 EUR"}`,
			s.acme, noon.AddDate(0, -month, 0).Format(time.DateOnly))
	}
	s.order(s.acme, noon.Format(time.DateOnly), "open", 7) // without a tax amount
	var forecast api.Forecast
	if s.get("analytics/forecast", &forecast); forecast.History[0].Value != 100 || forecast.Partial.Value != 107 {
		t.Errorf("history %+v, partial %+v", forecast.History, forecast.Partial)
	}
	var trends api.Trends
	if s.get("analytics/trends?by=account&days=20", &trends); trends.Total.Current.Value != 107 {
		t.Errorf("got %+v, want 107 in the current period", trends.Total)
	}
}

func TestForecast_UsesCompletePeriodsOfVisibleOrders(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	s.wantErrors(map[string]string{"forecast": "at least 8 complete months", "trends": "insufficient_data"})
	s.order(s.acme, "2020-03-01", "open", 7) // before a long gap
	for month := range 15 {
		if month != 3 {
			s.order(s.acme, noon.AddDate(0, -month, 0).Format(time.DateOnly), "open", 100)
		}
	}
	s.order(s.acme, "2026-10-31", "open", -30)
	s.order(s.acme, "2026-10-01", "draft", 1000)
	s.order(s.hidden, "2026-10-01", "open", 1000)
	s.order(s.acme, "2026-11-01", "open", 9000)
	s.goOffline()
	var now, october api.Forecast
	s.get("analytics/forecast", &now)
	var values []float64
	for _, p := range now.History {
		values = append(values, p.Value)
	}
	if !slices.Equal(values, append(slices.Repeat([]float64{100}, 10), 0, 100, 70)) || now.Partial.Value != 9100 || now.Backtest.BaselineName != "last_period" {
		t.Errorf("history %v, partial %+v, back-test %+v", values, now.Partial, now.Backtest)
	}
	if p := now.Forecast[0]; p.From != "2026-11-01" || p.Value != 70 || now.Method.Baseline != "last_period" {
		t.Errorf("got %+v, want October's 70 for November, because smoothing only ties with the baseline", p)
	}
	s.wantDrillDown("order", append(now.History, *now.Partial)...)
	if s.get("analytics/forecast?as_of=2026-10-31", &october); october.Partial != nil || !slices.Equal(october.Forecast, now.Forecast) {
		t.Errorf("at the end of October: %+v", october)
	}
	s.add("order", `{"account":%q,"order_date":"2026-10-02","status":"open","total":"5 USD"}`, s.acme)
	s.wantErrors(map[string]string{
		"forecast":                    "several currencies",
		"forecast?as_of=2024-01-01":   "no orders after 2020-03-01",
		"forecast?as_of=2027-01-01":   "out of range",
		"forecast?period=hour":        "not a period",
		"forecast?horizon=25":         "1 to 24",
		"forecast?measure=x":          "not a measure",
		"forecast?model=x&period=day": "its own settings",
	})
	s.ana = "sam@example.com"
	s.goOnline()
	s.use(s.hq)
	s.add("user", `{"name":"Sam","email":%q,"roles":["shipping"],"site":"lisbon"}`, s.ana)
	s.wantErrors(map[string]string{"forecast": "unknown_field", "trends": "unknown_field", "funnel": "opportunity"})
	if s.get("analytics/forecast?measure=orders", &now); now.History[12].Value != 3 {
		t.Errorf("orders in October: %+v", now.History[12])
	}
}

func TestFunnel_EveryCountDrillsDownToItsOpportunities(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	short := s.add("pipeline", `{"name":"Short"}`)
	names := map[rune]string{'p': "Prospecting", 'q': "Qualification", 'n': "Needs Analysis", 'W': "Closed Won", 'L': "Closed Lost"}
	for i, result := range []string{"open", "open", "open", "won", "lost"} {
		s.add("stage", `{"pipeline":%q,"name":%q,"position":%d,"result":%q}`, short, names[rune("pqnWL"[i])], i, result)
	}
	s.wantErrors(map[string]string{"funnel": "insufficient_data", "funnel?pipeline=x": "no pipeline", "funnel?from=2030-01-01": "on or before"})
	for _, path := range strings.Fields("p pqnW pW pqpL pqLq pWp n W L qL") {
		id := s.add("opportunity", `{"name":%q,"account":%q,"pipeline":"Short","stage":%q}`, path, s.acme, names[rune(path[0])])
		for _, stage := range path[1:] {
			s.advance(48 * time.Hour)
			s.do(t, "system", "PATCH", "/api/v1/opportunity/"+id, fmt.Sprintf(`{"stage":%q}`, names[stage]), 200)
		}
	}
	var used api.Funnel
	if s.get("analytics/funnel", &used); used.Pipeline != "Short" {
		t.Errorf("got the pipeline %q by default, want the one that has opportunities", used.Pipeline)
	}
	s.add("opportunity", `{"name":"Hidden","account":%q,"pipeline":"Short"}`, s.hidden)
	s.add("opportunity", `{"name":"Default pipeline","account":%q}`, s.acme)
	for query, want := range map[string]string{ // total, won, lost, won with history, no history; then reached, open, lost and skipped by stage
		"pipeline=short":                  "10 3 3 2 2 8 2 0 2 6 1 2 2 3 1 0 1",
		"pipeline=Short&as_of=2026-11-21": "2 1 0 1 0 2 1 0 0 1 0 0 0 1 0 0 0",
		"from=2026-12-01":                 "1 0 0 0 0 1 1 0 0" + strings.Repeat(" 0 0 0 0", 3),
	} {
		var f api.Funnel
		s.get("analytics/funnel?"+query, &f)
		counts := []api.DealCount{f.Total, f.Won, f.Lost, f.WonWithHistory, f.NoHistory}
		for _, stage := range f.Stages {
			counts = append(counts, stage.Reached, stage.Open, stage.Lost, stage.Skipped)
		}
		var got []int
		for _, c := range counts {
			if n, _ := s.drillDown("opportunity", c.Filter); n != c.Count {
				t.Errorf("%+v selects %d", c, n)
			}
			got = append(got, c.Count)
		}
		if fmt.Sprint(got) != "["+want+"]" {
			t.Errorf("%s: got %v, want %s", query, got, want)
		}
		if first := f.Stages[0]; query == "pipeline=short" && (*first.Conversion != 0.75 || *first.MedianDays != 2 || first.Timed != 4) {
			t.Errorf("first stage: %s", mustMarshal(first))
		}
	}
}

func TestTrends_RanksChangesAndDrillsDown(t *testing.T) {
	t.Parallel()
	s := newSalesAnalysisTest(t)
	rope, tent := s.add("product", `{"code":"R","name":"Rope"}`), s.add("product", `{"code":"T","name":"Tent"}`)
	for _, o := range []struct {
		account, date, region, product string
		quantity                       int
	}{
		{s.acme, "2025-11-21", "North", rope, 1}, {s.acme, "2026-11-01", "North", rope, 50},
		{s.acme, "2026-11-02", "North", rope, 2}, {s.acme, "2026-11-11", `"South"`, tent, 5},
		{s.acme, "2026-11-12", "NORTH", rope, 4}, {s.acme, "2026-11-13", "North", rope, -1}, {s.acme, "2026-11-21", "", rope, 3},
		{s.acme, "2026-11-22", "North", rope, 50}, {s.hidden, "2026-11-20", "Oslo", tent, 50},
	} {
		id := s.add("order", `{"account":%q,"order_date":%q,"status":"open","region":%q}`, o.account, o.date, o.region)
		s.add("order_line", `{"order":%q,"product":%q,"quantity":%d,"unit_price":"10 EUR"}`, id, o.product, o.quantity)
	}
	for query, want := range map[string]string{"": "Rope+40 Tent-50 -10", "by=region": `+30 North+10 "South"-50 -10`, "by=region&limit=1": `+30 "South"-50 -10`,
		"by=family": "-10 -10", "by=account&compare=year": "Acme+50 +50"} {
		var r api.Trends
		s.get("analytics/trends?days=10&"+query, &r)
		var got []string
		for _, g := range slices.Concat(r.Grew, r.Shrank, []api.Trend{r.Total}) {
			got = append(got, fmt.Sprintf("%s%+g", g.Name, g.Change))
			s.wantDrillDown(r.Entity, g.Previous, g.Current)
		}
		if strings.Join(got, " ") != want || (r.FirstOrder != "") != strings.Contains(query, "year") {
			t.Errorf("%s: got %s and first order %q, want %s", query, got, r.FirstOrder, want)
		}
	}
	s.wantErrors(map[string]string{
		"trends?by=total":  "cannot group",
		"trends?by=x":      "unknown_field",
		"trends?days=366":  "1 to 365",
		"trends?compare=x": "not a comparison",
		"trends?days=30":   "to compare with",
		"trends?model=x":   "only when",
	})
}
