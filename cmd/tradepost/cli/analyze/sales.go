package analyze

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func forecastCommand(c *cli.Env) *cobra.Command {
	var q api.ForecastQuery
	cmd := &cobra.Command{Use: "forecast", Short: "Forecast revenue or the number of orders", Args: cli.WantArgs(),
		Long: "Forecast sales by exponential smoothing, with prediction intervals. A back-test compares it with\n" +
			"repeating the last period and with repeating the last season. The forecast uses the best of the three.",
		Example: "  tradepost analyze forecast --period week --horizon 8"}
	analysis[api.ForecastQuery, api.Forecast]{request: client.Analytics.Forecast, write: writeForecast, rows: forecastRows}.bind(c, cmd, &q)
	f := cmd.Flags()
	f.StringVar(&q.Measure, "measure", "", "what to forecast: revenue or orders (default revenue)")
	f.StringVar(&q.Period, "period", "", "day, week or month (default month)")
	f.IntVar(&q.Horizon, "horizon", 0, "`periods` to forecast (default 28 days, 13 weeks or 6 months)")
	f.StringVar(&q.Filter, "filter", "", "`condition` on the orders or invoices")
	f.StringVar(&q.Currency, "currency", "", "convert amounts to this `currency`")
	f.StringVar(&q.Model, "model", "", "use the settings and parameters of the saved model with this `name`")
	addAsOfFlag(cmd, &q.AsOf)
	addSourceFlag(cmd, &q.Source)
	cli.CompleteFlagChoices(cmd, "measure", "revenue", "orders")
	cli.CompleteFlagChoices(cmd, "period", "day", "week", "month")
	return cmd
}

func writeForecast(w io.Writer, r api.Forecast) {
	writeMissingRates(w, r.MissingRates)
	g := cli.NewGrid(r.Period, r.Measure, "80% interval", "95% interval")
	g.RightAligned = []int{1, 2, 3}
	format := func(x float64) string { return wholeAmount(x, "") }
	if r.Measure == "orders" {
		g.ColumnNames[1] = r.Source
		format = func(x float64) string { return fmt.Sprintf("%.1f", x) }
	}
	for _, p := range r.Forecast {
		g.Add(p.From, format(p.Value)+" "+r.Currency, format(p.Low80)+" to "+format(p.High80), format(p.Low95)+" to "+format(p.High95))
	}
	g.Render(w)
	fmt.Fprintf(w, "\n%s\n", describeMethod(r))
	if r.Partial != nil {
		fmt.Fprintf(w, "The first %s has %s so far, which the forecast does not use.\n", r.Period, wholeAmount(r.Partial.Value, r.Currency))
	}
	fmt.Fprintln(w, cmp.Or(formatBacktest(r.Backtest), cli.Sanitize(r.Note)))
	if r.Tested != nil {
		fmt.Fprintf(w, "The 80%% interval contained %.0f%% of the actual values.\n", 100*r.Tested.Coverage)
	}
}

func describeMethod(r api.Forecast) string {
	if r.Method.Baseline != "" {
		repeated := r.Period
		if r.Method.Season > 0 {
			repeated = cli.FormatCount(r.Method.Season, r.Period)
		}
		return "The forecast repeats the last " + repeated + ", because exponential smoothing was no better in the back-test."
	}
	components := "level"
	if r.Method.Phi > 0 {
		components += ", damped trend"
	}
	if r.Method.Season > 0 {
		components += ", season of " + cli.FormatCount(r.Method.Season, r.Period)
	}
	return fmt.Sprintf("Exponential smoothing (%s) of %s from %s.", components, cli.FormatCount(len(r.History), r.Period), r.History[0].From)
}

func funnelCommand(c *cli.Env) *cobra.Command {
	var q api.FunnelQuery
	cmd := &cobra.Command{Use: "funnel", Short: "Show the conversion and time in each stage of a pipeline", Args: cli.WantArgs(),
		Long: "Follow the opportunities that were created in a period through their stages, up to now. An\n" +
			"opportunity reaches every stage up to the furthest one that it was ever in.",
		Example: "  tradepost analyze funnel --pipeline Sales --from 2026-01-01"}
	analysis[api.FunnelQuery, api.Funnel]{request: client.Analytics.Funnel, write: writeFunnel, rows: funnelRows}.bind(c, cmd, &q)
	f := cmd.Flags()
	f.StringVar(&q.Pipeline, "pipeline", "", "`name` of the pipeline (default: the oldest that has opportunities)")
	f.StringVar(&q.From, "from", "", "first creation `date`")
	f.StringVar(&q.AsOf, "as-of", "", "last creation `date` (default today)")
	f.StringVar(&q.Filter, "filter", "", "`condition` on the opportunities")
	return cmd
}

func writeFunnel(w io.Writer, r api.Funnel) {
	g := cli.NewGrid("stage", "reached", "conversion", "open", "lost", "skipped", "median days")
	g.RightAligned = []int{1, 2, 3, 4, 5, 6}
	for _, s := range r.Stages {
		conversion, medianDays := formatScaled("%.0f%%", 100, s.Conversion), formatScaled("%.1f", 1, s.MedianDays)
		g.Add(s.Name, s.Reached.Count, conversion, s.Open.Count, s.Lost.Count, s.Skipped.Count, medianDays)
	}
	g.Add("Won", r.WonWithHistory.Count, "", "", "", "", "")
	g.Render(w)
	fmt.Fprintf(w, "\nOpportunities: %d. Won: %d. Lost: %d. Win rate: %s\n", r.Total.Count, r.Won.Count, r.Lost.Count, formatScaled("%.0f%%", 100, r.WinRate))
	if n := r.NoHistory.Count; n > 0 {
		fmt.Fprintf(w, "Closed without stage history, and not in the table: %d\n", n)
	}
}

func trendsCommand(c *cli.Env) *cobra.Command {
	var q api.TrendsQuery
	cmd := &cobra.Command{Use: "trends", Short: "Show what grew and shrank by product, region or segment", Args: cli.WantArgs(),
		Example: "  tradepost analyze trends --by region --days 30 --compare year"}
	analysis[api.TrendsQuery, api.Trends]{request: client.Analytics.Trends, write: writeTrends, rows: trendsRows}.bind(c, cmd, &q)
	f := cmd.Flags()
	f.StringVar(&q.By, "by", "", "product, family, segment, or a `field` of orders such as region (default product)")
	f.StringVar(&q.Model, "model", "", "`name` of the saved model that defines the segments (default: the RFM groups)")
	f.IntVar(&q.Days, "days", 0, "length of each period (default 90)")
	f.StringVar(&q.Compare, "compare", "", "`period` to compare with: previous, or year for a year earlier (default previous)")
	f.IntVar(&q.Limit, "limit", 0, "maximum number of groups in each direction (default 10)")
	f.StringVar(&q.Filter, "filter", "", "`condition` on the lines for product and family, and on the orders or invoices otherwise")
	f.StringVar(&q.Currency, "currency", "", "convert amounts to this `currency`")
	addAsOfFlag(cmd, &q.AsOf)
	addSourceFlag(cmd, &q.Source)
	cli.CompleteFlagChoices(cmd, "by", "product", "family", "region", "segment", "account", "owner")
	cli.CompleteFlagChoices(cmd, "compare", "previous", "year")
	return cmd
}

func writeTrends(w io.Writer, r api.Trends) {
	writeMissingRates(w, r.MissingRates)
	fmt.Fprintf(w, "Revenue from %s to %s, compared with %s to %s\n\n", r.Total.Current.From, r.Total.Current.To, r.Total.Previous.From, r.Total.Previous.To)
	g := cli.NewGrid(r.By, "previous", "current", "change", "growth")
	g.RightAligned, r.Total.Name = []int{1, 2, 3, 4}, "total"
	for _, t := range slices.Concat(r.Grew, r.Shrank, []api.Trend{r.Total}) {
		g.Add(cmp.Or(t.Name, "(empty)"), wholeAmount(t.Previous.Value, r.Currency), wholeAmount(t.Current.Value, r.Currency),
			wholeAmount(t.Change, r.Currency), formatScaled("%+.0f%%", 100, t.Growth))
	}
	g.Render(w)
	if r.Omitted > 0 {
		fmt.Fprintf(w, "\nThe total includes %s not listed here; raise --limit to list more.\n", cli.FormatCount(r.Omitted, "group"))
	}
	if r.FirstOrder != "" {
		fmt.Fprintf(w, "\nThe first %s is dated %s, so the earlier period may be incomplete.\n", documentOf(r.Source), r.FirstOrder)
	}
}

// formatScaled formats factor times x, or a dash if x is nil.
func formatScaled(format string, factor float64, x *float64) string {
	if x == nil {
		return "-"
	}
	return fmt.Sprintf(format, factor**x)
}

func writeMissingRates(w io.Writer, missing []api.MissingRate) {
	for _, m := range missing {
		fmt.Fprintf(w, "Excludes %s in %s: no exchange rate.\n", cli.FormatCount(m.Records, "record"), m.Currency)
	}
}
