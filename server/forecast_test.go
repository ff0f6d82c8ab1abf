package server

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestForecastModel_BranchGetsNoForeignAmounts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hq, branch := newPair(t)
		_, err := hq.api.Territories().Add(t.Context(), "nordics", "Nordics", 0)
		must(t, err)
		addOrders := func(n *testNode, account api.Fields, unit int) {
			id := n.mustCreate(t, "account", account)
			for i := range 21 {
				n.mustCreate(t, "order", api.Fields{"account": id, "status": "open", "total": fmt.Sprint(unit*(1+i%7), " EUR"),
					"order_date": time.Date(1999, 3, 1+i, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)})
			}
		}
		addOrders(hq, api.Fields{"name": "Fjordkraft", "territory": "nordics"}, 1_000_000)
		q := api.ForecastQuery{Model: "daily", AsOf: "1999-03-21"}
		hq.saveModel(t, api.ModelDefinition{Name: q.Model, Kind: "forecast", Settings: map[string]string{"period": "day", "as_of": q.AsOf}})
		catchUp(t, branch)
		hq.stop()
		waitConnected(t, branch, false)

		var parameters map[string]any
		must(t, json.Unmarshal([]byte(branch.awaitModel(t, q.Model).Parameters), &parameters))
		for name, value := range parameters {
			if number, _ := value.(float64); name != "season" && math.Abs(number) > 1 {
				t.Errorf("parameter %s is %v, which may be an amount", name, value)
			}
		}
		_, _, err = branch.api.Analytics().Forecast(t.Context(), q)
		wantCode(t, err, "insufficient_data")

		addOrders(branch, api.Fields{"name": "Acme"}, 10)
		f, _, err := branch.api.Analytics().Forecast(t.Context(), q)
		if err != nil || f.Forecast[0].Value != 10 || f.Forecast[6].High95 != 70 || f.Method.Baseline != "seasonal_naive" || f.Tested != nil {
			t.Errorf("got %+v, %v", f, err)
		}
	})
}
