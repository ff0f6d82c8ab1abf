package analyze

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func rulesCommand(c *cli.Env) *cobra.Command {
	var q api.AssociationQuery
	cmd := &cobra.Command{Use: "rules", Short: "Find products that are bought together", Args: cli.WantArgs(),
		Long:    "Find association rules in the orders. A rule that is exactly at a threshold is included.",
		Example: "  tradepost analyze rules --support 0.02 --confidence 0.5"}
	f := cmd.Flags()
	addAsOfFlag(cmd, &q.AsOf)
	addSourceFlag(cmd, &q.Source)
	f.StringVar(&q.Filter, "filter", "", "use only the order or invoice lines that match this `condition`")
	f.StringVar(&q.Support, "support", "", "minimum `share` of orders with all the products (default 0.01, and at least 5 orders)")
	f.StringVar(&q.Confidence, "confidence", "", "minimum `share` of the orders with the left side that include the right (default 0.25)")
	f.StringVar(&q.Lift, "lift", "", "minimum `ratio` of the confidence to the share of orders with the right side")
	f.IntVar(&q.MaxItems, "max-items", 10, "maximum number of products in a rule, from 2 to 10")
	f.StringVar(&q.Sort, "sort", "lift", "measure to sort by: lift, confidence or support")
	f.IntVar(&q.Limit, "limit", 50, "number of rules to show, up to 10000")
	cli.CompleteFlagChoices(cmd, "sort", "lift", "confidence", "support")
	analysis[api.AssociationQuery, api.AssociationRules]{request: client.Analytics.Rules, write: writeRules, rows: ruleRows}.bind(c, cmd, &q)
	return cmd
}

func writeRules(w io.Writer, rules api.AssociationRules) {
	g := cli.NewGrid("if", "then", rules.Source, "support", "confidence", "lift")
	g.NoTruncate = true
	for _, r := range rules.Items {
		g.Add(leftSide(r), r.Then.Title, r.Orders, fmt.Sprintf("%.4f", r.Support), fmt.Sprintf("%.3f", r.Confidence), fmt.Sprintf("%.2f", r.Lift))
	}
	g.Render(w)
	total := cli.FormatCount(rules.Total, "rule")
	documents := cli.FormatCount(rules.Orders, documentOf(rules.Source))
	products := cli.FormatCount(rules.Products, "product")
	fmt.Fprintf(w, "Showing %d of %s, from %s with %s.\n", len(rules.Items), total, documents, products)
}

func leftSide(r api.AssociationRule) string {
	var titles []string
	for _, p := range r.If {
		titles = append(titles, p.Title)
	}
	return strings.Join(titles, " + ")
}

func suggestCommand(c *cli.Env) *cobra.Command {
	var q api.OnDemandSuggestionQuery
	cmd := &cobra.Command{Use: "suggest", Short: "Suggest products to cross-sell and up-sell", Args: cli.WantArgs(),
		Long: "Suggest products for an account, or to go with other products. Without either, show only the back-tests.\n" +
			"Without --model, the suggestions are learned from the orders that you may read.",
		Example: "  tradepost analyze suggest --product OF-101\n  tradepost analyze suggest --model suggestions --account 019b76da-a801-7329-adab-29a127995653"}
	f := cmd.Flags()
	addAsOfFlag(cmd, &q.AsOf)
	addSourceFlag(cmd, &q.Source)
	f.StringVar(&q.Account, "account", "", "`ID` of an account, whose recent orders are used")
	codes := f.StringArray("product", nil, "`code` of a product in the order; can be repeated")
	model := f.String("model", "", "`name` of a saved model to use")
	f.StringVar(&q.Filter, "filter", "", "learn only from the order or invoice lines that match this `condition`")
	f.IntVar(&q.TestDays, "test-days", 30, "length of the back-test, which ends with the latest order")
	f.IntVar(&q.Limit, "limit", 5, "number of suggestions, up to 100")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) (err error) {
		if *model != "" && (q.Source != "" || q.AsOf != "" || q.Filter != "" || f.Changed("test-days")) {
			return cli.UsageError("--model", "a saved model has its own settings; omit --source, --as-of, --filter and --test-days")
		}
		if q.Products, err = productIDs(ctx, cl, *codes); err != nil {
			return err
		}
		var out api.Suggestions
		var freshness crm.Freshness
		if *model == "" {
			out, freshness, err = cl.Analytics().SuggestionsOnDemand(ctx, q)
		} else {
			out, freshness, err = cl.Analytics().Suggestions(ctx, api.SuggestionQuery{SuggestionTarget: q.SuggestionTarget, Model: *model})
		}
		if err != nil {
			return err
		}
		defer cli.NoteFreshness(c, freshness)
		defer cli.NoteBasis(c, out)
		return c.Print(cli.NewDetail(out), func(w io.Writer) { writeSuggestions(w, out, q.Account+q.Products != "") })
	})
	return cmd
}

// productIDs returns the comma-separated IDs of the products with the given codes.
func productIDs(ctx context.Context, cl *client.Client, codes []string) (string, error) {
	var ids []string
	for _, code := range codes {
		page, _, err := cl.Records().Page(ctx, "product", client.Query{Filter: "code == " + query.Literal(crm.TextValue(code))})
		if err != nil {
			return "", err
		}
		if len(page.Items) == 0 {
			return "", &crm.Error{Code: crm.CodeNotFound, Item: code, Message: "no product has this code; run `tradepost record list product`"}
		}
		for _, p := range page.Items {
			ids = append(ids, p.ID)
		}
	}
	return strings.Join(ids, ","), nil
}

func writeSuggestions(w io.Writer, out api.Suggestions, hasTarget bool) {
	g := cli.NewGrid("product", "kind", "confidence", "reason")
	g.NoTruncate = true
	for _, s := range out.Items {
		reason := fmt.Sprintf("in %d of %d %s with %s (lift %.1f)", s.Count, s.Of, out.Source, s.Because.Title, s.Lift)
		if s.Kind == "up_sell" {
			reason = fmt.Sprintf("%d of %d customers switched to it from %s", s.Count, s.Of, s.Because.Title)
		}
		g.Add(s.Product.Title, strings.ReplaceAll(s.Kind, "_", "-"), fmt.Sprintf("%.3f", s.Confidence), reason)
	}
	if len(out.Items) > 0 {
		g.Render(w)
	} else if hasTarget {
		fmt.Fprintln(w, "No suggestions: no other product is bought with these more often than by chance.")
	}
	if out.Backtest != nil {
		fmt.Fprintln(w, "Orders:", formatBacktest(out.Backtest))
	}
	if out.AccountBacktest != nil {
		fmt.Fprintln(w, "Accounts:", formatBacktest(out.AccountBacktest))
	}
	if out.Note != "" {
		fmt.Fprintln(w, cli.Sanitize(out.Note))
	}
}
