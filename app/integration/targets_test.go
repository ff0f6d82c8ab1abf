package integration_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// wantTargets checks the name, target, won, pipeline and open amount of each row, and then of the total.
func wantTargets(t *testing.T, cl *client.Client, months int, want ...string) api.TargetReport {
	t.Helper()
	r, _, err := cl.Analytics().Targets(t.Context(), api.TargetsQuery{Month: "2027-01", Months: months})
	servertest.Must(t, err)
	var got []string
	for _, row := range append(r.Rows, r.Total) {
		got = append(got, fmt.Sprintf("%s|%s|%s|%s|%s", row.Name, row.Target, row.Won.Amount, row.Pipeline.Amount, row.Open.Amount))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("targets (-want +got):\n%s", diff)
	}
	return r
}

func TestTargets_CompareDealsWithTargets(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	_, err := hq.Client.Company().Change(t.Context(), api.CompanyChange{Currency: "EUR", Letterhead: api.Fields{"name": "Acme"}})
	servertest.Must(t, err)
	hq.Create(t, "exchange_rate", api.Fields{"currency": "USD", "valid_from": "2020-01-01", "rate": "2"})
	addUser := func(name, role, site string) string {
		return hq.Create(t, "user", api.Fields{"name": name, "email": name + "@example.com", "roles": []string{role}, "site": site})
	}
	site := branch.App().Env().Site
	ana, bo, boss := addUser("Ana", "sales", site), addUser("Bo", "sales", site), addUser("Max", "manager", site)
	remote := addUser("Zoe", "sales", hq.App().Env().Site)
	set := func(cl *client.Client, user string, months int, amount string) error {
		_, err := cl.Analytics().SetTarget(t.Context(), api.TargetInput{User: user, Month: "2027-01", Months: months, Amount: amount})
		return err
	}
	servertest.Must(t, set(hq.Client, remote, 1, "7"))
	branch.Sync(t, hq)
	manager := branch.ClientOf(t, boss)
	branch.Disconnect(t)

	for _, d := range [][4]any{
		{ana, "Closed Won", "2027-01-01", "100.10 EUR"}, {ana, "Closed Won", "2027-01-31", "299.80 USD"},
		{ana, "Closed Won", "2026-12-31", "1 EUR"}, {ana, "Closed Won", "2027-02-01", "50 EUR"},
		{ana, "Closed Won", nil, "2 EUR"}, {ana, "Closed Lost", "2027-01-15", "4 EUR"},
		{ana, "Prospecting", "2027-01-15", "30 EUR"}, {ana, "Prospecting", "2027-06-15", "40 EUR"},
		{ana, "Prospecting", "2027-01-15", "9 CHF"}, {ana, "Prospecting", "2027-01-15", nil}, {nil, "Prospecting", nil, "5 EUR"},
	} {
		branch.Create(t, "opportunity", api.Fields{"name": "Deal", "owner": d[0], "stage": d[1], "close_date": d[2], "amount": d[3]})
	}
	servertest.Must(t, set(hq.Client, bo, 1, "123"))
	servertest.Must(t, set(manager, ana, 12, "900"))
	servertest.Must(t, set(manager, ana, 1, "1000"))
	servertest.Must(t, set(manager, bo, 1, "500"))
	servertest.WantCode(t, set(manager, bo, 1, "-1"), crm.CodeInvalid)
	servertest.WantCode(t, set(branch.ClientOf(t, ana), ana, 1, "1"), crm.CodeForbidden)

	const unowned = "||0.00|0.00|5.00"
	r := wantTargets(t, manager, 1, "Ana|1000.00|250.00|30.00|70.00", "Bo|500.00|0.00|0.00|0.00", unowned, "|1500.00|250.00|30.00|75.00")
	if *r.Rows[0].Attainment != 0.25 || r.Undated.Count != 1 || len(r.MissingRates) != 1 {
		t.Errorf("want 25%%, one deal without a date and one without a rate: %+v", r)
	}
	branch.WantCount(t, "opportunity", r.Rows[0].Won.Filter, 2)

	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantColumn(t, "review", "", "field", "amount") // both nodes have set Bo's target
	servertest.Must(t, set(hq.Client, bo, 1, ""))
	wantTargets(t, hq.Client, 3, "Ana|2800.00|300.00|30.00|70.00", "Zoe|7.00|0.00|0.00|0.00", unowned, "|2807.00|300.00|30.00|75.00")
	r, _, err = hq.Client.Analytics().Targets(t.Context(), api.TargetsQuery{Month: "2027-01", Site: site})
	if err != nil || len(r.Rows) != 1 || r.Total.Target != "1000.00" {
		t.Errorf("want only Ana at %s: %+v, %v", site, r, err)
	}

	branch.Create(t, "opportunity", api.Fields{"name": "Deal", "owner": remote, "amount": "8 EUR"}) // does not bring Zoe's target
	branch.Sync(t, hq)
	wantTargets(t, manager, 1, "Ana|1000.00|250.00|30.00|70.00", "Zoe||0.00|0.00|8.00", unowned, "|1000.00|250.00|30.00|83.00")
}
