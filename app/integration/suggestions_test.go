package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// importBaskets adds 32 purchases to a territory that the branch does not hold, and returns the products' IDs by name.
// Eight customers buy paper with toner, and switch from the basic to the pro plan.
func importBaskets(t *testing.T, hq *servertest.Node) map[string]string {
	_, err := hq.Client.Territories().Add(t.Context(), "nordics", "Nordics", 0)
	must(t, err)
	products := map[string]string{}
	for i, name := range []string{"paper", "toner", "basic", "pro"} {
		family, price := fmt.Sprint("Family ", i/2), fmt.Sprint(i+1, " EUR")
		fields := api.Fields{"code": name, "name": name, "family": family, "unit_price": price}
		products[name] = hq.Create(t, "product", fields)
	}
	rows := "Key,Customer,Date,State,product.code,quantity\n"
	for customer := range 8 {
		for _, line := range strings.Fields(`1,open,paper,1 1,open,toner,1 1,open,toner,2 2,open,basic,1 2,open,,1 3,open,pro,1 3,open,paper,-1 4,open,pro,1
			5,cancelled,paper,1 6,draft,paper,1`) {
			rows += fmt.Sprintf("%d-%c,Fjordkraft %[1]d,1999-01-0%[3]s\n", customer, line[0], line)
		}
	}
	spec := api.ImportSpec{Entity: "order_line", CreateLinks: []string{"order"}, Set: []string{"order.account.territory=nordics"},
		Map: []string{"Key=order.external_id", "Customer=order.account.name", "Date=order.order_date", "State=order.status"}}
	servertest.WantJob(t, hq.Jobs(), servertest.AwaitJob(t, hq.Jobs(), servertest.ImportCSV(t, hq.Jobs(), spec, rows).ID),
		api.JobDone, api.JobCounts{Created: 80, Linked: 56})
	return products
}

func TestAssociationRules(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq, _ := servertest.NewPair(t)
		importBaskets(t, hq)
		q := api.AssociationQuery{Support: "0.25", Confidence: "1", Filter: `order.status == "open" || quantity > 0`}
		got, _, err := hq.Client.Analytics().Rules(t.Context(), q)
		if err != nil || got.Orders != 32 || got.Total != 2 || got.Items[0].Orders != 8 || got.Items[0].Lift != 4 {
			t.Fatalf("got %+v, %v", got, err)
		}
		if page, _, err := hq.Client.Records().Page(t.Context(), "order", client.Query{Filter: got.Items[0].Filter}); err != nil || len(page.Items) != 8 {
			t.Errorf("%s lists %d orders, %v", got.Items[0].Filter, len(page.Items), err)
		}
		for _, q := range []api.AssociationQuery{{Support: "NaN"}, {Confidence: "50"}, {Lift: "-1"}, {MaxItems: 11}, {AsOf: "soon"}} {
			_, _, err = hq.Client.Analytics().Rules(t.Context(), q)
			servertest.WantCode(t, err, "invalid")
		}
		_, _, err = hq.Client.Analytics().Rules(t.Context(), api.AssociationQuery{AsOf: "1999-01-02"})
		servertest.WantCode(t, err, "insufficient_data")
	})
}

func TestSuggestions_AtAnOfflineBranch(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		hq, branch := servertest.NewPair(t)
		products := importBaskets(t, hq)
		want := func(cl *client.Client, target api.SuggestionTarget, want string) {
			t.Helper()
			result, _, err := cl.Analytics().Suggestions(ctx, api.SuggestionQuery{SuggestionTarget: target})
			got := ""
			for _, s := range result.Items {
				got += fmt.Sprintf("%s %s from %s, %d of %d", s.Kind, s.Product.Title, s.Because.Title, s.Count, s.Of)
			}
			if err != nil || got != want {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		}
		paper := api.SuggestionTarget{Products: products["paper"]}
		want(hq.Client, paper, "")
		_, err := hq.Client.Models().Save(ctx, api.ModelDefinition{Name: "offers", Kind: "suggestions"})
		must(t, err)
		if m, err := hq.Client.Models().Await(ctx, "offers"); err != nil || m.Error != "" || m.Fit.Backtest != nil || m.Fit.Note == "" {
			t.Fatalf("got %+v, %v, want a fit that says why it has no back-test", m, err)
		}
		user := branch.AddSalesUser(t, hq, "sam@example.com")
		salesAt := func(n *servertest.Node) *client.Client {
			token, err := n.Client.Users().CreateToken(ctx, "user", user)
			must(t, err)
			return &client.Client{BaseURL: n.Client.BaseURL, Token: token.Token}
		}
		foreign, _, err := hq.Client.Records().Page(ctx, "account", client.Query{Filter: `name == "Fjordkraft 0"`})
		must(t, err)
		restricted := salesAt(hq)
		_, _, err = restricted.Analytics().Suggestions(ctx, api.SuggestionQuery{SuggestionTarget: api.SuggestionTarget{Account: foreign.Items[0].ID}})
		servertest.WantCode(t, err, "not_found")
		_, _, err = restricted.Analytics().SuggestionsOnDemand(ctx, api.OnDemandSuggestionQuery{SuggestionTarget: paper})
		servertest.WantCode(t, err, "insufficient_data")

		sales := salesAt(branch)
		hq.Stop()
		branch.AwaitConnected(t, false)
		want(sales, paper, "cross_sell toner from paper, 8 of 8")
		branch.Patch(t, "product", products["toner"], api.Fields{"discontinued": true})
		want(sales, paper, "")

		account := api.SuggestionTarget{Account: branch.Create(t, "account", api.Fields{"name": "Acme"})}
		order := branch.Create(t, "order", api.Fields{"account": account.Account, "order_date": "1999-02-01"})
		branch.Create(t, "order_line", api.Fields{"order": order, "product": products["basic"], "quantity": "1"})
		want(sales, account, "")
		branch.Patch(t, "order", order, api.Fields{"status": "open"})
		want(sales, account, "up_sell pro from basic, 8 of 8")
	})
}
