package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/analytics"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// A segmentTest has 60 customers. The branch has three: a regular one, a large one that stopped buying, and one that
// bought once.
type segmentTest struct {
	*pairTest
	regular, stopped, once, elsewhere string
}

func orderDate(daysAgo int) string {
	return time.Now().UTC().AddDate(0, 0, -daysAgo).Format(time.DateOnly)
}

func (c *segmentTest) addCustomers() {
	ids, orders := []string{}, "account,order_date,total,status\n"
	for i := range 60 {
		fields := api.Fields{
			"name":            fmt.Sprint("C", i),
			"annual_revenue":  fmt.Sprint(1000*(i%3+1), " EUR"),
			"billing_address": api.Fields{"country": []string{"PT", "ES", "FR"}[i%3]},
		}
		if i < 3 {
			fields["territory"] = "iberia"
		}
		ids = append(ids, c.create("account", fields))
		for ago := []int{1 + i, 440 - i, 750 + i}[i%3]; ago < 810; ago += 60 + i {
			orders += fmt.Sprintf("%s,%s,%d EUR,invoiced\n", ids[i], orderDate(ago), []int{300, 900, 20}[i%3]+ago%17)
		}
	}
	c.regular, c.stopped, c.once, c.elsewhere = ids[0], ids[1], ids[2], ids[3]
	for _, rest := range []string{
		orderDate(1) + ",-2 EUR,invoiced",
		orderDate(1) + ",9 USD,draft",
		orderDate(1) + ",9 EUR,cancelled",
		orderDate(-9) + ",9 EUR,open",
	} {
		orders += c.once + "," + rest + "\n"
	}
	servertest.ImportCSV(c.T, c.hq.Jobs(), api.ImportSpec{Entity: "order"}, orders)
}

func (c *segmentTest) saveModel(name, kind string, settings map[string]string) {
	models := c.hq.Client.Models()
	c.ok(models.Save(c.Context(), api.ModelDefinition{Name: name, Kind: kind, Settings: settings}))
	m, err := models.Await(c.Context(), name)
	if err != nil || m.Fit == nil || m.Fit.Backtest == nil {
		c.Fatalf("got %+v, %v, want a fit with a back-test", m.History, err)
	}
}

func (c *segmentTest) wantError(err error, code crm.Code, text string) {
	c.Helper()
	if crm.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		c.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func (c *segmentTest) segmentsOf(cl *client.Client, account string) (names []string) {
	c.Helper()
	scores, _, err := cl.Analytics().CustomerScores(c.Context(), account)
	must(c, err)
	for _, s := range scores {
		if s.Segment != nil {
			names = append(names, s.Segment.Name)
		} else if s.Error != "" {
			names = append(names, "error")
		}
	}
	return names
}

func TestSegments(t *testing.T) {
	runPairTest(t, func(base *pairTest) {
		c := &segmentTest{pairTest: base}
		_, _, err := c.hq.Client.Analytics().Clusters(c.Context(), api.ClusterQuery{Fields: "industry"})
		c.wantError(err, analytics.CodeInsufficientData, "found 0")
		c.addCustomers()
		c.saveModel("rfm", "rfm", nil)
		c.saveModel("types", "clusters", map[string]string{"clusters": "3", "currency": "EUR", "fields": "billing_address.country,annual_revenue"})
		c.saveModel("value", "customer-value", nil)
		c.checkDrillDown()
		c.checkTrendsOutsideSegments()
		c.checkReportCampaignAndWorkflow()
		c.checkBadInput()
		c.checkPermissions()
		c.checkOfflineBranch()
	})
}

func (c *segmentTest) checkDrillDown() {
	for _, q := range []api.CustomerQuery{{}, {AsOf: orderDate(390)}, {Model: "rfm", AsOf: orderDate(390)}} {
		r, _, err := c.hq.Client.Analytics().RFM(c.Context(), q)
		must(c, err)
		c.want(r.Customers, "60")
		for _, s := range r.Segments {
			c.want(len(c.list(c.hq, "account", s.Filter)), fmt.Sprint(s.Customers))
		}
	}
	scores, _, err := c.hq.Client.Analytics().CustomerScores(c.Context(), c.once)
	must(c, err)
	once := scores[0].Customer // of its other orders, only the return counts, and only as revenue
	c.want([]any{once.Recency, once.Orders, once.Revenue}, "[752 1 22]")
}

// No customer at risk has a recent order, so the whole change is outside the model's only segment.
func (c *segmentTest) checkTrendsOutsideSegments() {
	r, _, err := c.hq.Client.Analytics().Trends(c.Context(), api.TrendsQuery{By: "segment", Model: "value"})
	must(c, err)
	groups := slices.Concat(r.Grew, r.Shrank)
	if len(groups) != 1 || groups[0].Name != "" || groups[0].Change != r.Total.Change {
		c.Fatalf("got %+v, want one group without a name that changed by %v", groups, r.Total.Change)
	}
	c.want(len(c.list(c.hq, "order", groups[0].Current.Filter)), fmt.Sprint(len(c.list(c.hq, "order", r.Total.Current.Filter))))
}

func (c *segmentTest) checkReportCampaignAndWorkflow() {
	const atRisk = `account.segment("value/At risk")`
	c.hq.ApplyWorkflow(c.T, `{name: call, entity: contact, trigger: {type: created, condition: '`+atRisk+`'}, steps: [{type: wait, duration: 1d}]}`)
	rui := c.subscriber("rui", c.regular)
	servertest.AwaitRuns(c.T, c.hq.Client, "contact", c.subscriber("ana", c.stopped), "call waiting wait")
	servertest.AwaitRuns(c.T, c.hq.Client, "contact", rui)
	c.want(c.sendCampaign(atRisk), "[Hello ana]")
	report, _, err := c.hq.Client.Reports().Run(c.Context(), api.ReportQuery{Entity: "contact", Group: "last_name", Filter: atRisk})
	must(c, err)
	c.want(fmt.Sprintf("%s", report.Rows), `[["ana" 1]]`)
}

func (c *segmentTest) checkBadInput() {
	ctx, a := c.Context(), c.hq.Client.Analytics()
	_, _, err := c.hq.Client.Records().Page(ctx, "account", client.Query{Filter: `segment("Heroes")`})
	c.wantError(err, crm.CodeInvalid, "Champions")
	_, _, err = c.hq.Client.Records().Page(ctx, "contact", client.Query{Filter: `segment("Lost")`})
	c.wantError(err, crm.CodeInvalid, "account.segment")
	_, _, err = a.Clusters(ctx, api.ClusterQuery{Fields: "owner"})
	c.wantError(err, crm.CodeInvalid, "cannot cluster by owner")
	_, _, err = a.CustomerValue(ctx, api.CustomerValueQuery{CustomerQuery: api.CustomerQuery{Filter: `account.name == "C0"`}})
	c.wantError(err, analytics.CodeInsufficientData, "found 1")

	c.create("order", api.Fields{"account": c.elsewhere, "order_date": orderDate(0), "status": "open", "currency": "USD", "total": "20 USD"})
	_, _, err = a.RFM(ctx, api.CustomerQuery{})
	c.wantError(err, crm.CodeInvalid, "USD")
	c.want(c.segmentsOf(c.hq.Client, c.elsewhere), "[Champions Cluster 2]")
	partial, _, err := a.RFM(ctx, api.CustomerQuery{Currency: "EUR"})
	must(c, err)
	c.want([]any{partial.MissingRates[0].Currency, partial.MissingRates[0].Records}, "[USD 1]")
	c.create("exchange_rate", api.Fields{"base": "EUR", "currency": "USD", "valid_from": orderDate(5), "rate": "2"})
	r, _, err := a.RFM(ctx, api.CustomerQuery{Model: "rfm", Filter: `currency == "USD"`, Limit: 5})
	must(c, err)
	c.want([]any{r.Items[0].Revenue, r.Currency}, "[10 EUR]")
}

func (c *segmentTest) checkPermissions() {
	ctx := c.Context()
	_, sales := c.hq.AddUser(c.T, "sales", "lisbon")
	r, _, err := sales.Analytics().RFM(ctx, api.CustomerQuery{Model: "rfm"})
	must(c, err)
	c.want(r.Customers, "3")
	_, _, err = sales.Analytics().CustomerScores(ctx, c.elsewhere)
	c.wantError(err, crm.CodeNotFound, "")

	c.create("permission", api.Fields{"role": "clerk", "entity": "account", "read": "all"})
	c.create("permission", api.Fields{"role": "clerk", "entity": "order", "read": "all", "hidden": []string{"total"}})
	_, clerk := c.hq.AddUser(c.T, "clerk", "lisbon")
	segments, _, err := clerk.Analytics().Segments(ctx)
	c.want([]any{segments, c.segmentsOf(clerk, c.regular), err}, "[[] [] <nil>]")
	for name, code := range map[string]crm.Code{"Champions": crm.CodeUnknownField, "rfm/Champions": crm.CodeNotFound} {
		_, _, err = clerk.Records().Page(ctx, "account", client.Query{Filter: fmt.Sprintf("segment(%q)", name)})
		c.wantError(err, code, "")
	}
}

func (c *segmentTest) checkOfflineBranch() {
	const want = "[Lapsing Cluster 1 At risk]"
	c.ok(c.hq.Client.Models().Refit(c.Context(), "types"))
	m, err := c.hq.Client.Models().Await(c.Context(), "types")
	c.want([]any{len(m.History), m.Error, err}, "[2  <nil>]")
	c.want(c.segmentsOf(c.hq.Client, c.stopped), want)
	servertest.PassTime(time.Second)
	c.hq.Stop()
	c.want(c.segmentsOf(c.branch.Client, c.stopped), want)
	c.branch.WantColumn(c.T, "account", `segment("value/at risk")`, "name", "C1")
	c.branch.Create(c.T, "order", api.Fields{"account": c.stopped, "order_date": orderDate(0), "status": "open", "total": "900 EUR"})
	c.branch.WantColumn(c.T, "account", `segment("value/At risk")`, "name")
	c.branch.WantColumn(c.T, "account", `segment("rfm/Champions")`, "name", "C0", "C1")
}
