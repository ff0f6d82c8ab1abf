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
		Use: "report ENTITY", Short: "Group, count and add up records", Args: cli.Want("ENTITY"), ValidArgsFunction: c.Live(cli.EntityNames), Annotations: map[string]string{cli.RunsAlone: ""},
		Long: `Group the records of an entity and count or add them up. A group is a field, or a
field one link away, with :day, :week, :month, :quarter or :year for dates. A
measure is count, or sum, avg, min or max of an expression of number fields. Of two
dates end - begin is the days between them, of two times the seconds.

The table is for reading: numbers have their digits grouped, amounts are rounded to
the minor unit of their currency. -o json and -o yaml have every number exact.

Amounts of several currencies stand apart, or with --currency all in one: each at the
exchange rate of the day of its order, invoice or other record. See docs/currencies.md.`,
		Example: `  tradepost report order_line --measure 'sum(quantity*unit_price*(1-discount)) as revenue'
  tradepost report order --group order_date:month,shipping_address.country --measure 'count, sum(freight)' --sort -count --limit 20
  tradepost report opportunity --group stage --measure 'count, sum(amount)' --filter 'close_date >= date("2017-01-01")'
  tradepost report invoice --group account.name --measure 'sum(total)' --currency EUR`,
	}
	reportFlags(c, cmd, &s)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("limit") && s.Limit < 1 {
			return cli.Usage("--limit", "%d is not 1 or more", s.Limit)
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

// reportFlags are those that say what a report computes.
func reportFlags(c *cli.Env, cmd *cobra.Command, s *api.Summary) {
	f := cmd.Flags()
	f.StringVar(&s.Group, "group", "", "fields to group by, such as account.name,order_date:month")
	f.StringVar(&s.Measure, "measure", "count", "what to compute, such as 'count, sum(amount) as total'")
	f.StringVar(&s.Filter, "filter", "", "which records")
	f.StringVar(&s.Period, "period", "", "a time around today, such as close_date:this_month, order_date:last_12_months or due_date:past")
	f.StringVar(&s.Sort, "sort", "", "columns to sort by, a minus before those that descend")
	f.IntVar(&s.Limit, "limit", 0, "rows at most (default: as many as the node allows)")
	f.StringVar(&s.Currency, "currency", "", "show all amounts in this currency, such as EUR, or own for the organisation's")
	f.StringVar(&s.RateDate, "rate-date", "", "the date whose exchange rate counts, such as due_date (default: the first date of the record, or of its document)")
	c.CompleteFlag(cmd, "group", cli.FieldList)
}

func showReport(ctx context.Context, c *cli.Env, cl *client.Client, s api.Summary) error {
	r, _, err := cl.Report(ctx, s)
	if err != nil {
		return err
	}
	if r.Omitted > 0 {
		c.Note("%d further rows are only in the total: give a --filter, or group more coarsely", r.Omitted)
	}
	if r.Mixed > 0 {
		c.Note("%d records were left out: their amounts are of different currencies", r.Mixed)
	}
	for _, u := range r.Unrated {
		c.Note("%d records were left out: %s", u.Records, whyUnrated(u, r.RateDate))
	}
	return c.Print(reportText{cli.SchemaVersion, r}, reportGrid(r).Render)
}

func whyUnrated(u api.UnratedText, date string) string {
	switch {
	case u.Currency == "":
		return "their amounts state no currency"
	case u.First == "":
		return "their amounts are in " + u.Currency + ", and they have no " + date + " whose exchange rate would count"
	}
	return "there is no exchange rate of " + u.Currency + " for their " + date + ", from " + u.First + " to " + u.Last
}

// reportGrid shows a report with its totals below.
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

// totalCells returns the last line of a report, none where nothing can be added
// up, as amounts of several currencies.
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

// bucketText shortens the first day of a bucket to what names the bucket.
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
