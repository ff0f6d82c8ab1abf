package e2e

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// The data covers 53 weeks, so only the daily series has a seasonal baseline. It ends at noon on December 9.
func TestAnalytics_RetailForecastAndTrends(t *testing.T) {
	n := newRetailNode(t)
	// The default horizon must beat the baseline. Seven days ahead, the test covers only the six weeks of the
	// Christmas peak, where smoothing is 8% worse than the baseline.
	for horizon, maxRatio := range map[string]float64{"28": 1, "7": 1.1} {
		var got struct{ Item api.Forecast }
		n.cliJSON(&got, "analyze", "forecast", "--as-of", "2011-12-08", "--period", "day", "--horizon", horizon)
		f, b := got.Item, got.Item.Backtest
		t.Logf("daily revenue up to %s days ahead, %s to %s: WAPE %.3f, seasonal naive %.3f; the 80%% interval contained %.2f; %+v",
			horizon, b.From, b.To, b.Model, b.Baseline, f.Tested.Coverage, f.Method)
		if f.Method.Season != 7 || b.BaselineName != "seasonal_naive" || b.Model >= maxRatio*b.Baseline {
			t.Errorf("want a weekly season, and less than %v times the seasonal naive error: %+v", maxRatio, b)
		}
		if repeats := f.Forecast[0].Value == f.History[len(f.History)-7].Value; repeats == b.BeatsBaseline() {
			t.Errorf("want the baseline if and only if smoothing is no better: %+v, %+v", f.Method, b)
		}
	}
	t.Log("\n" + n.cli("analyze", "forecast", "--as-of", "2011-12-08", "--period", "week", "--horizon", "4"))
	for by, measure := range map[string]string{"product": "sum(amount)", "region": "sum(total)", "segment": "sum(total)"} {
		var got struct{ Item api.Trends }
		n.cliJSON(&got, "analyze", "trends", "--as-of", "2011-12-08", "--by", by, "--limit", "1")
		for _, g := range []api.Trend{got.Item.Grew[0], got.Item.Shrank[0]} {
			t.Logf("%s %s: from %.2f to %.2f", by, g.Name, g.Previous.Value, g.Current.Value)
			var report struct{ Rows [][]any }
			n.cliJSON(&report, "report", got.Item.Entity, "--measure", measure, "--filter", g.Previous.Filter+" || "+g.Current.Filter)
			sum, err := strconv.ParseFloat(slices.Concat(report.Rows...)[1].(map[string]any)["amount"].(string), 64)
			if err != nil || math.Abs(sum-g.Previous.Value-g.Current.Value) > 0.005 {
				t.Errorf("its records add up to %v (%v)", sum, err)
			}
		}
	}
}
