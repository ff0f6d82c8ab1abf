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
