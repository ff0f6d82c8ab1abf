// Package integration tests workflows, approvals, models, reference tables and plug-ins on real nodes. These suites
// run faster than a node links, so they share one test binary.
package integration

import (
	"fmt"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestReport_AtABranchNamesItsTerritories(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, branch := servertest.NewPair(t)
		_, err := hq.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
		must(t, err)
		branch.CatchUp(t)
		const partial = "&{[{iberia Iberia}] branch }"
		for _, c := range []struct {
			node                 *servertest.Node
			entity, filter, want string
		}{
			{hq, "order", "", "<nil>"},
			{branch, "order", "", partial},
			{branch, "product", "", "<nil>"},
			{branch, "product", "!exists(order_line)", partial},
		} {
			r, _, err := c.node.Client.Reports().Run(t.Context(), api.ReportQuery{Entity: c.entity, Filter: c.filter})
			if got := fmt.Sprint(r.Coverage); got != c.want || err != nil {
				t.Errorf("%s %s: got %s, %v, want %s", c.entity, c.filter, got, err, c.want)
			}
		}
		r, err := branch.Client.Rules().Test(t.Context(), api.TestRuleRequest{Entity: "account", Expression: "true"})
		if got := fmt.Sprint(r.Coverage); got != partial || err != nil {
			t.Errorf("rule test: got %s, %v", got, err)
		}
	})
}

func TestModel_KeepsItsSource(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, _ := servertest.NewPair(t)
		account := hq.Create(t, "account", api.Fields{"name": "Acme"})
		for day := range 9 {
			hq.Create(t, "invoice", api.Fields{"account": account, "status": "issued", "total": "10 EUR", "invoice_date": fmt.Sprint("1999-03-0", day+1)})
		}
		q := api.ForecastQuery{Model: "daily", AsOf: "1999-03-09"}
		saveModel(t, hq, api.ModelDefinition{Name: q.Model, Kind: "forecast", Settings: map[string]string{"period": "day", "as_of": q.AsOf}})
		hq.Create(t, "order", api.Fields{"account": account, "status": "open", "total": "5 EUR", "order_date": q.AsOf})
		if f, _, err := hq.Client.Analytics().Forecast(t.Context(), q); err != nil || f.Source != "invoices" || f.Forecast[0].Value != 10 {
			t.Errorf("got %+v, %v", f, err)
		}
	})
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
