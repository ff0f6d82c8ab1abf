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
