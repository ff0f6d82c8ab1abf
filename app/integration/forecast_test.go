package integration

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestForecastModel_BranchGetsNoForeignAmounts(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		_, err := hq.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
		must(t, err)
		addOrders := func(n *servertest.Node, account api.Fields, unit int) {
			id := n.Create(t, "account", account)
			for i := range 21 {
				n.Create(t, "order", api.Fields{"account": id, "status": "open", "total": fmt.Sprint(unit*(1+i%7), " EUR"),
					"order_date": time.Date(1999, 3, 1+i, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)})
			}
		}
		addOrders(hq, api.Fields{"name": "Fjordkraft", "territory": "nordics"}, 1_000_000)
		q := api.ForecastQuery{Model: "daily", AsOf: "1999-03-21"}
		saveModel(t, hq, api.ModelDefinition{Name: q.Model, Kind: "forecast", Settings: map[string]string{"period": "day", "as_of": q.AsOf}})
		branch.CatchUp(t)
		hq.Stop()
		branch.AwaitConnected(t, false)

		var parameters map[string]any
		must(t, json.Unmarshal([]byte(awaitModel(t, branch, q.Model).Parameters), &parameters))
		for name, value := range parameters {
			if number, _ := value.(float64); name != "season" && math.Abs(number) > 1 {
				t.Errorf("parameter %s is %v, which may be an amount", name, value)
			}
		}
		_, _, err = branch.Client.Analytics().Forecast(t.Context(), q)
		servertest.WantCode(t, err, "insufficient_data")

		addOrders(branch, api.Fields{"name": "Acme"}, 10)
		f, _, err := branch.Client.Analytics().Forecast(t.Context(), q)
		if err != nil || f.Forecast[0].Value != 10 || f.Forecast[6].High95 != 70 || f.Method.Baseline != "seasonal_naive" || f.Tested != nil {
			t.Errorf("got %+v, %v", f, err)
		}
	})
}
