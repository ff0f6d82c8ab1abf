package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/xuri/excelize/v2"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

const areaJoin = "account.billing_address.postal_code"

func (c *pairTest) importAreas(n *servertest.Node, file string, opts api.ReferenceOptions) (api.ReferenceImport, error) {
	return n.Client.Analytics().ImportReferenceTable(c.Context(), "area", strings.NewReader(file), opts)
}

func accountInArea(code string) api.Fields {
	return api.Fields{"name": "In " + code, "territory": "iberia", "billing_address": map[string]string{"postal_code": code}}
}

func (c *pairTest) wantReport(cl *client.Client, q api.ReportQuery, want string) {
	c.Helper()
	r, _, err := cl.Reports().Run(c.Context(), q)
	must(c, err)
	c.want(fmt.Sprintf("%s", r.Rows), want)
}

func (c *pairTest) wantFailure(text string) func(any, error) {
	return func(_ any, err error) {
		c.Helper()
		if err == nil || !strings.Contains(err.Error(), text) {
			c.Errorf("got the error %v, want %q", err, text)
		}
	}
}

func TestReferenceTable_JoinsByValueAndIsReplaced(t *testing.T) {
	runPairTest(t, func(c *pairTest) {
		for _, code := range []string{"01234", "1234", "sw1a", ""} {
			c.create("contact", api.Fields{"last_name": "X", "account": c.create("account", accountInArea(code))})
		}
		const areas = "ZIP;Median income;Type;County\n" +
			"01234;1000,5;city;007\nSW1A;N/A;city;008\n99999;5;rural;009\n99999;5;rural;009\n"
		r, err := c.importAreas(c.hq, areas, api.ReferenceOptions{Join: areaJoin})
		must(c, err)
		c.want(r, "{{area zip [{median_income decimal} {type text} {county text}] 3 [{{account billing_address.postal_code area} {<nil>} 5 2 2 [1234]}]} 3 0 0 1 [99999] []}")
		c.wantReport(c.hq.Client, api.ReportQuery{Entity: "contact", Group: "account.area.county"}, `[[null 2] ["007" 1] ["008" 1]]`)

		book := excelize.NewFile()
		for i, row := range [][]any{{"Median income", "ZIP", "Type"}, {2000, 1234, "city"}, {5, "99999", "rural"}, {7, "1234", "rural"}} {
			must(c, book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &row))
		}
		padded, err := book.NewStyle(&excelize.Style{CustomNumFmt: new("00000")})
		must(c, err)
		must(c, book.SetCellStyle("Sheet1", "B2", "B2", padded))
		file, err := book.WriteToBuffer()
		must(c, err)
		for _, want := range []string{"[1 1 1]", "[0 0 0]"} {
			r, err = c.importAreas(c.hq, file.String(), api.ReferenceOptions{})
			must(c, err)
			c.want([]int{r.Created, r.Updated, r.Deleted}, want)
		}
		_, _, err = c.hq.Client.Records().Page(c.Context(), "account", client.Query{Filter: `area.county == "007"`})
		c.wantFailure("no longer has the column county")(nil, err)

		c.branch.CatchUp(c.T)
		c.hq.Stop()
		c.ok(c.branch.Client.Records().Create(c.Context(), "account", accountInArea("99999"), 0))
		c.branch.WantCount(c.T, "account", `area.type == "rural"`, 2)
		incomeByType := api.ReportQuery{
			Entity:  "account",
			Group:   "area.type",
			Measure: "sum(area.median_income)",
			Filter:  "has(area)",
		}
		c.wantReport(c.branch.Client, incomeByType, `[["city" "2000.0"] ["rural" "12.0"]]`)
	})
}

func TestReferenceTable_RefusesBadInput(t *testing.T) {
	runSlowPairTest(t, func(c *pairTest) {
		const good = "zip,n\n1,2\n"
		for _, bad := range []struct{ file, join, want string }{
			{"zip,n\n", areaJoin, "no rows"},
			{"zip,n\na,1\nA,2\n", areaJoin, `"A" in lines 2 and 3`},
			{"zip,n\n,1\n", areaJoin, "line 2"},
			{"zip,n\n1,2,3\n", areaJoin, "3 cells"},
			{"zip,a b,a-b\n1,2,3\n", areaJoin, "named a_b"},
			{"zip,n\n1,1.234\n", areaJoin, "decimal separator"},
			{good, "", "fields that hold the key"},
			{good, "acount.name", `did you mean "account"`},
			{good, "account.billing_address", "part of an address"},
			{good, "owner=account.name", "another name"},
			{good, areaJoin + ",account.name", "another name"},
		} {
			c.wantFailure(bad.want)(c.importAreas(c.hq, bad.file, api.ReferenceOptions{Join: bad.join}))
		}
		c.wantFailure("master")(c.importAreas(c.branch, good, api.ReferenceOptions{Join: areaJoin}))
		importTable, options := c.hq.Client.Analytics().ImportReferenceTable, api.ReferenceOptions{Join: areaJoin}
		c.wantFailure("not a reference table")(importTable(c.Context(), "product", strings.NewReader(good), options))
		tables, _, err := c.hq.Client.Analytics().ReferenceTables(c.Context())
		must(c, err)
		c.want(tables, "[]")

		c.ok(c.importAreas(c.hq, good+"1,3\n", api.ReferenceOptions{Join: areaJoin, KeepFirst: true}))
		c.wantFailure("line 3")(c.importAreas(c.hq, "zip,n\n1,9\n2,many\n", api.ReferenceOptions{}))
		c.hq.WantCount(c.T, "area", "n == 2", 1)
		for _, text := range []string{"area.n > 1", "exists(order)", `segment("a")`, "has(parent.parent.name)"} {
			rule := api.Fields{"name": "r", "entity": "account", "kind": "validation", "expression": text, "message": "No"}
			c.wantFailure("a rule cannot use")(c.hq.Client.Records().Create(c.Context(), "rule", rule, 0))
		}
	})
}

func TestReferenceTable_ImportContinuesAfterDisconnect(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: imports thousands of rows")
	}
	t.Parallel()
	hq, _ := servertest.NewPair(t)
	const rows = 8 * crm.MaxOps
	var file strings.Builder
	file.WriteString("zip,n\n")
	for i := range rows {
		fmt.Fprintf(&file, "%d,1\n", i)
	}
	ctx, disconnect := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer disconnect()
	wg.Go(func() {
		_, _ = hq.Client.Analytics().ImportReferenceTable(ctx, "area", strings.NewReader(file.String()), api.ReferenceOptions{Join: areaJoin}) // canceled below
	})
	servertest.Eventually(t, func() error {
		tables, _, err := hq.Client.Analytics().ReferenceTables(t.Context())
		must(t, err)
		if len(tables) == 1 {
			if disconnect(); tables[0].Rows == rows {
				return nil
			}
		}
		return fmt.Errorf("got %v, want a table with %d rows", tables, rows)
	})
}

func TestReferenceTable_RespectsPermissions(t *testing.T) {
	runSlowPairTest(t, func(c *pairTest) {
		_, billing := c.hq.AddUser(c.T, "billing", "lisbon")
		_, service := c.hq.AddUser(c.T, "service", "lisbon")
		_, shipping := c.hq.AddUser(c.T, "shipping", "lisbon")
		account := accountInArea("1")
		account["number_of_employees"] = 1
		id := c.create("account", account)
		c.create("case", api.Fields{"subject": "Broken", "account": id})
		c.ok(c.importAreas(c.hq, "zip,n\n1,2\n", api.ReferenceOptions{Join: areaJoin + ",terms=account.payment_terms,staff=account.number_of_employees"}))
		c.wantReport(billing, api.ReportQuery{Entity: "account", Filter: "staff.n == 2 && staff.n == area.n && terms == null"}, "[[1]]")

		var file strings.Builder // the role may read cases and areas, but not export them
		must(c, billing.Exports().Records(c.Context(), "account", client.Export{Query: client.Query{Filter: "staff.n == 2 && exists(case)"}}, &file))
		c.want(strings.Contains(file.String(), id), "true")
		for cl, filter := range map[*client.Client]string{service: "terms.n == 2", shipping: "area.n == 2"} {
			_, _, err := cl.Records().Page(c.Context(), "account", client.Query{Filter: filter})
			servertest.WantCode(c.T, err, crm.CodeUnknownField)
		}
		tables, _, err := service.Analytics().ReferenceTables(c.Context())
		must(c, err)
		c.want(len(tables[0].Joins), "2")
		_, err = billing.Analytics().ImportReferenceTable(c.Context(), "area", strings.NewReader("zip,n\n1,3\n"), api.ReferenceOptions{})
		servertest.WantCode(c.T, err, crm.CodeForbidden)
	})
}

func TestPaths_SelectCampaignMembersAndStartWorkflows(t *testing.T) {
	runSlowPairTest(t, func(c *pairTest) {
		const filter = `account.area.n == 2 && !account.exists(case, subject == "Broken")`
		c.ok(c.importAreas(c.hq, "zip,n\n1,2\n", api.ReferenceOptions{Join: areaJoin}))
		c.ok(c.hq.Client.Workflows().Save(c.Context(), api.WorkflowSave{WorkflowSource: api.WorkflowSource{YAML: `
name: rate
entity: contact
trigger: {type: created, condition: '` + filter + `'}
steps: [{type: update, set: {department: "Zone {{account.area.n}}"}}]`}}))
		for i, code := range []string{"1", "1", "2"} {
			id := c.create("account", accountInArea(code))
			c.create("case", api.Fields{"subject": []string{"Broken", "Thanks", "Thanks"}[i], "account": id})
			c.subscriber(fmt.Sprint("p", i), id)
		}
		c.want(c.sendCampaign(filter), "[Hello p1]")
		c.hq.WantCount(c.T, "contact", `has(department)`, 1)
		c.hq.WantCount(c.T, "contact", `department == "Zone 2" && last_name == "p1"`, 1)
	})
}

func TestReferenceTable_FeedsScoresAndSegments(t *testing.T) {
	runSlowPairTest(t, func(base *pairTest) {
		c := &segmentTest{pairTest: base}
		c.addCustomers()
		c.ok(c.importAreas(c.hq, "country,income\nPT,10\nES,90\nFR,30\n", api.ReferenceOptions{Join: "account.billing_address.country"}))
		c.saveModel("types", "clusters", map[string]string{"clusters": "3", "currency": "EUR", "fields": "area.income"})
		segments, _, err := c.hq.Client.Analytics().Clusters(c.Context(), api.ClusterQuery{Fields: "area.income"})
		must(c, err)
		c.want(strings.Contains(fmt.Sprint(segments.Segments), "area.income"), "true")

		c.saveModel("large", "score", map[string]string{
			"entity":  "order",
			"outcome": "total > 908 || total < 23",
			"date":    "order_date",
			"fields":  "account.area.income",
		})
		m, err := c.hq.Client.Models().Await(c.Context(), "large")
		must(c, err)
		if b := m.Fit.Backtest; (b.Model > b.Baseline) != b.HigherIsBetter {
			c.Errorf("the income does not predict the size of an order: %+v", b)
		}
	})
}
