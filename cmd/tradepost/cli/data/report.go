package data

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

type reportText struct {
	SchemaVersion int `json:"schema_version"`
	api.ReportText
}

func reportCommand(c *cli.Env) *cobra.Command {
	var s api.Summary
	cmd := &cobra.Command{
		Use: "report ENTITY", Short: "Run and manage reports", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames), Annotations: map[string]string{cli.RunsAlone: ""},
		Long: `Group the records of an entity and aggregate them.

A group is a field of the entity or of a linked record. For dates, append :day, :week,
:month, :quarter or :year. A measure is count, or the sum, avg, min or max of an
expression of numeric fields. Subtracting two dates gives days, and subtracting two times
gives seconds.

Table output groups digits and rounds amounts to the currency's minor unit. Use -o json or
-o yaml for exact numbers.

Amounts in different currencies are reported separately. With --currency, each amount is
converted at the exchange rate on the date of its order, invoice or other record. See
docs/currencies.md.`,
		Example: `  tradepost report opportunity --group stage --measure 'count, sum(amount)'
  tradepost report order_line --measure 'sum(quantity*unit_price*(1-discount)) as revenue'
  tradepost report invoice --group invoice_date:month,account.name --measure 'sum(total)' --currency EUR`,
	}
	reportFlags(c, cmd, &s)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("limit") && s.Limit < 1 {
			return cli.Usage("--limit", "must be at least 1, got %d", s.Limit)
		}
		cl, err := c.Client()
		if err != nil {
			return err
		}
		s.Entity, s.Titles = args[0], c.Form == cli.FormTable
		return showReport(cmd.Context(), c, cl, s)
	}
	cmd.AddCommand(reportList(c), reportSave(c), reportRun(c), reportRemove(c))
	return cmd
}

// reportFlags adds the flags that define a report to cmd.
func reportFlags(c *cli.Env, cmd *cobra.Command, s *api.Summary) {
	f := cmd.Flags()
	f.StringVar(&s.Group, "group", "", "fields to group by, such as account.name,order_date:month")
	f.StringVar(&s.Measure, "measure", "count", "aggregates to compute, such as 'count, sum(amount) as total'")
	f.StringVar(&s.Filter, "filter", "", "filter expression")
	f.StringVar(&s.Period, "period", "", "date range relative to today, such as close_date:this_month, order_date:last_12_months or due_date:past")
	f.StringVar(&s.Sort, "sort", "", "columns to sort by; prefix a column with - for descending order")
	f.IntVar(&s.Limit, "limit", 0, "maximum number of rows (default: the node's limit)")
	f.StringVar(&s.Currency, "currency", "", `convert amounts to this currency, such as EUR, or "own" for the company currency`)
	f.StringVar(&s.RateDate, "rate-date", "", "date field that selects the exchange rate, such as due_date (default: the first date field of the record or its document)")
	c.CompleteFlag(cmd, "group", cli.FieldList)
}

func showReport(ctx context.Context, c *cli.Env, cl *client.Client, s api.Summary) error {
	r, _, err := cl.Report(ctx, s)
	if err != nil {
		return err
	}
	if r.Omitted > 0 {
		c.Note("%d more rows are included only in the total; pass --filter or use fewer groups", r.Omitted)
	}
	if r.Mixed > 0 {
		c.Note("%d records were excluded: their amounts are in different currencies", r.Mixed)
	}
	for _, u := range r.Unrated {
		c.Note("%d records were excluded: %s", u.Records, whyUnrated(u, r.RateDate))
	}
	return c.Print(reportText{cli.SchemaVersion, r}, reportGrid(r).Render)
}

func whyUnrated(u api.UnratedText, date string) string {
	switch {
	case u.Currency == "":
		return "their amounts have no currency"
	case u.First == "":
		return "their amounts are in " + u.Currency + ", and they have no " + date + " to select an exchange rate"
	}
	return "there is no " + u.Currency + " exchange rate for their " + date + ", from " + u.First + " to " + u.Last
}

// reportGrid returns a report as a table with a totals row.
func reportGrid(r api.ReportText) *cli.Grid {
	var names []string
	for _, col := range r.Columns {
		names = append(names, col.Name)
	}
	g := cli.Columns(names...)
	for i, col := range r.Columns {
		if numeric(col) {
			g.Right = append(g.Right, i)
		}
	}
	for _, row := range r.Rows {
		g.Add(reportCells(r.Columns, row)...)
	}
	if len(r.Rows) > 1 {
		g.Footer = totalCells(r)
	}
	return g
}

// totalCells returns the totals row of a report, or nil if nothing can be totaled, as with amounts in
// different currencies.
func totalCells(r api.ReportText) []string {
	var line []string
	for _, v := range reportCells(r.Columns, r.Totals) {
		line = append(line, cli.Cell(v))
	}
	if strings.Join(line, "") == "" {
		return nil
	}
	if line[0] == "" {
		line[0] = "total"
	}
	return line
}

func reportCells(cols []api.ColumnText, row []json.RawMessage) []any {
	out := make([]any, len(row))
	for i, raw := range row {
		if i < len(cols) {
			out[i] = reportCell(cols[i], raw)
		}
	}
	return out
}

func reportCell(col api.ColumnText, raw json.RawMessage) string {
	if text, ok := cli.MoneyText(raw); ok {
		return text
	}
	it := api.Item{Fields: map[string]json.RawMessage{"": raw}}
	text := it.Text("")
	if numeric(col) {
		return cli.GroupDigits(text)
	}
	return bucketText(col.Bucket, text)
}

func numeric(col api.ColumnText) bool {
	return col.Kind == crm.Integer.String() || col.Kind == crm.Decimal.String()
}

// bucketText shortens the first day of a month or year bucket to 2026-01 or 2026.
func bucketText(bucket, day string) string {
	switch {
	case len(day) != len("2006-01-02"):
		return day
	case bucket == "month":
		return day[:7]
	case bucket == "year":
		return day[:4]
	}
	return day
}
