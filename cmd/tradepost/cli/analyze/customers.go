package analyze

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func addCustomerFlags(cmd *cobra.Command, q *api.CustomerQuery) {
	addAsOfFlag(cmd, &q.AsOf)
	addSourceFlag(cmd, &q.Source)
	f := cmd.Flags()
	f.StringVar(&q.Model, "model", "", "use the saved model with this `name` instead of fitting one")
	f.StringVar(&q.Filter, "filter", "", "use only the orders or invoices that match this `condition`")
	f.StringVar(&q.Currency, "currency", "", "convert amounts to the currency with this `code`")
	f.BoolVar(&q.Backtest, "backtest", true, "test the method on the latest orders")
	f.IntVar(&q.Holdout, "holdout", 0, "`days` that the back-test predicts (default a quarter of the history, up to a year)")
	f.StringVar(&q.Segment, "segment", "", "list only the customers in the segment with this `name`")
	f.IntVar(&q.Limit, "limit", 10, "`number` of customers to list, up to 10000")
}

func rfmCommand(c *cli.Env) *cobra.Command {
	var q api.CustomerQuery
	cmd := &cobra.Command{Use: "rfm", Short: "Group customers by recency, frequency and monetary value", Args: cli.WantArgs(),
		Example: "  tradepost analyze rfm\n  tradepost analyze rfm --segment Lapsing --limit 50"}
	analysis[api.CustomerQuery, api.Segmentation]{kind: "rfm", request: client.Analytics.RFM, write: writeSegmentation, rows: segmentationRows}.bind(c, cmd, &q)
	addCustomerFlags(cmd, &q)
	return cmd
}

func clustersCommand(c *cli.Env) *cobra.Command {
	var q api.ClusterQuery
	cmd := &cobra.Command{Use: "clusters", Short: "Find groups of similar customers with k-means", Args: cli.WantArgs(),
		Example: "  tradepost analyze clusters --clusters 5 --fields industry,billing_address.country"}
	analysis[api.ClusterQuery, api.Segmentation]{
		kind:    "clusters",
		request: client.Analytics.Clusters,
		write:   writeSegmentation,
		rows:    segmentationRows,
	}.bind(c, cmd, &q)
	addCustomerFlags(cmd, &q.CustomerQuery)
	cmd.Flags().IntVar(&q.Clusters, "clusters", 0, "`number` of clusters, from 2 to 10 (default 4)")
	cmd.Flags().StringVar(&q.Fields, "fields", "", "`paths` from the account to use besides recency, frequency and monetary value")
	return cmd
}

func customerValueCommand(c *cli.Env) *cobra.Command {
	var q api.CustomerValueQuery
	cmd := &cobra.Command{Use: "customer-value", Short: "Predict the purchases, revenue and churn risk of customers", Args: cli.WantArgs(),
		Example: "  tradepost analyze customer-value --horizon 180\n  tradepost analyze customer-value --segment \"At risk\""}
	analysis[api.CustomerValueQuery, api.CustomerValue]{
		kind:    "customer-value",
		request: client.Analytics.CustomerValue,
		write:   writeCustomerValue,
		rows:    customerValueRows,
	}.bind(c, cmd, &q)
	addCustomerFlags(cmd, &q.CustomerQuery)
	cmd.Flags().IntVar(&q.Horizon, "horizon", 0, "`days` to predict (default 365)")
	return cmd
}

func segmentsCommand(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "segments", Short: "List the segments that filters can use", Args: cli.WantArgs(), Example: "  tradepost analyze segments",
		RunE: cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
			segments, freshness, err := cl.Analytics().Segments(ctx)
			if err != nil {
				return err
			}
			defer cli.NoteFreshness(c, freshness)
			g := cli.NewGrid("filter", "description")
			g.NoTruncate = true
			for _, s := range segments {
				g.Add(s.Filter, s.Description)
			}
			return c.Print(cli.NewListing(segments), g.Render)
		})}
}

func writeCustomerValue(w io.Writer, r api.CustomerValue) {
	fmt.Fprintf(w, "%s as of %s\nExpected in the next %s: %.0f purchases, %s\nAt risk: %s with past revenue of %s\n",
		cli.FormatCount(r.Customers, "customer"), r.AsOf, cli.FormatCount(r.Horizon, "day"), r.Purchases, wholeAmount(r.Value, r.Currency),
		cli.FormatCount(r.AtRisk.Customers, "valuable customer"), wholeAmount(r.AtRisk.Revenue, r.Currency))
	b, g := r.BGNBD, r.GammaGamma
	fmt.Fprintf(w, "BG/NBD: r %.4g, alpha %.4g, a %.4g, b %.4g. Gamma-Gamma: p %.4g, q %.4g, gamma %.4g\n", b.R, b.Alpha, b.A, b.B, g.P, g.Q, g.Gamma)
	writeCustomers(w, r.CustomerAnalysis)
	writeOutcomes(w, r.CustomerAnalysis, "earlier repeat purchases", "purchases", r.OtherBacktests...)
}

func writeSegmentation(w io.Writer, r api.Segmentation) {
	fmt.Fprintf(w, "%s as of %s\n\n", cli.FormatCount(r.Customers, "customer"), r.AsOf)
	g := cli.NewGrid("segment", "customers", "revenue", "description")
	g.NoTruncate, g.RightAligned = true, []int{1, 2}
	for _, s := range r.Segments {
		g.Add(s.Name, s.Customers, wholeAmount(s.Revenue, r.Currency), s.Description)
	}
	g.Render(w)
	writeCustomers(w, r.CustomerAnalysis)
	writeOutcomes(w, r.CustomerAnalysis, "segment", "buyers")
}

func writeCustomers(w io.Writer, r api.CustomerAnalysis) {
	writeMissingRates(w, r.MissingRates)
	if len(r.Items) == 0 {
		return
	}
	g := cli.NewGrid("account", "segment", "days since "+documentOf(r.Source), r.Source, "revenue")
	g.RightAligned = []int{2, 3, 4}
	if r.Items[0].Prediction != nil {
		g.ColumnNames, g.RightAligned = append(g.ColumnNames, "predicted value", "churn risk"), append(g.RightAligned, 5, 6)
	}
	for _, c := range r.Items {
		row := []any{c.Name, cmp.Or(strings.TrimSpace(c.RFM+" "+c.Segment), "-"), c.Recency, c.Orders, wholeAmount(c.Revenue, r.Currency)}
		if p := c.Prediction; p != nil {
			row = append(row, wholeAmount(p.Value, r.Currency), fmt.Sprintf("%.0f%%", 100*p.Risk))
		}
		g.Add(row...)
	}
	fmt.Fprintln(w)
	g.Render(w)
}

// writeOutcomes writes the note and the back-tests. group and unit name the rows and the numbers of the table.
func writeOutcomes(w io.Writer, r api.CustomerAnalysis, group, unit string, others ...api.Backtest) {
	if text := strings.TrimSpace(cli.Sanitize(r.Note) + "\n" + formatBacktest(r.Backtest)); text != "" {
		fmt.Fprintf(w, "\n%s\n", text)
	}
	for _, b := range others {
		fmt.Fprintln(w, formatBacktest(&b))
	}
	if len(r.Outcomes) == 0 {
		return
	}
	g, predicted, actual := cli.NewGrid(group, "customers", "predicted "+unit, "actual "+unit), 0.0, 0
	for _, o := range r.Outcomes {
		g.Add(o.Name, o.Customers, fmt.Sprintf("%.0f", o.Predicted), o.Actual)
		predicted, actual = predicted+o.Predicted, actual+o.Actual
	}
	g.RightAligned, g.Footer = []int{1, 2, 3}, []string{"total", strconv.Itoa(r.Backtest.Cases), fmt.Sprintf("%.0f", predicted), strconv.Itoa(actual)}
	g.Render(w)
}

// wholeAmount rounds halves away from zero, as the web app does, and avoids "-0".
func wholeAmount(amount float64, currency string) string {
	return strings.TrimSpace(cli.GroupDigits(fmt.Sprintf("%.0f", cmp.Or(math.Round(amount), 0))) + " " + currency)
}
