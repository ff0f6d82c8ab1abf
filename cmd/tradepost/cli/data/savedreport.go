package data

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
)

func reportList(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List your saved reports and shared reports", Args: cli.WantArgs(),
		Example: `  tradepost report list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			reports, err := api.Reports().List(cmd.Context())
			if err != nil {
				return err
			}
			g := cli.NewGrid("name", "owner", "shared", "entity", "group", "measure", "period", "filter")
			for _, r := range reports {
				shared := ""
				if r.Shared {
					shared = "yes"
				}
				g.Add(r.Name, r.Owner, shared, r.Entity, r.Group, r.Measure, r.Period, r.Filter)
			}
			return c.Print(cli.NewListing(reports), g.Render)
		},
	}
}

func reportSave(c *cli.Env) *cobra.Command {
	var reportQuery api.ReportQuery
	var r api.SavedReport
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use:               "save ENTITY NAME",
		Short:             "Save a report, replacing your report of the same name",
		Args:              cli.WantArgs("ENTITY", "NAME"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteEntityNames),
		Example: `  tradepost report save opportunity "Won by month" --group close_date:month --measure 'sum(amount)'` +
			` --filter 'stage == "Closed Won"' --period close_date:last_12_months --display line --shared`,
	}
	addReportFlags(c, cmd, &reportQuery)
	f := cmd.Flags()
	f.StringVar(&r.Chart, "display", "table", "chart type in the web app: table, pivot, bars, line, funnel, map or number")
	f.BoolVar(&r.Shared, "shared", false, "share the report with all users")
	f.StringVar(&r.Description, "description", "", "description of the report")
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r.Entity, r.Name = args[0], args[1]
		r.Group, r.Measure = reportQuery.Group, reportQuery.Measure
		r.Filter, r.Period = reportQuery.Filter, reportQuery.Period
		r.Sort, r.Limit = reportQuery.Sort, reportQuery.Limit
		r.Currency, r.RateDate = reportQuery.Currency, reportQuery.RateDate
		r.Having, r.Top = reportQuery.Having, reportQuery.Top
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, cl *client.Client, w client.Wait) (client.EditResult, error) {
			return cl.Reports().Save(ctx, r, w)
		})
	}
	return cmd
}

func reportRun(c *cli.Env) *cobra.Command {
	var format, language string
	cmd := &cobra.Command{
		Use: "run NAME", Short: "Run a saved report, or export it as CSV or PDF", Args: cli.WantArgs("NAME"),
		Example: `  tradepost report run "Revenue by month"
  tradepost report run "Revenue by month" --format pdf --language fr >revenue.pdf`,
	}
	cmd.Flags().StringVar(&format, "format", "", "write the report to standard output in this format: csv or pdf")
	cmd.Flags().StringVar(&language, "language", "", "language of the exported file: en, fr, es or sk")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		r, err := findReport(cmd.Context(), api, args[0])
		if err != nil {
			return err
		}
		if format != "" {
			return api.Reports().Download(cmd.Context(), r, format, language, c.Stdout)
		}
		reportQuery := r.Query()
		reportQuery.Titles = c.Format == cli.FormatTable
		return showReport(cmd.Context(), c, api, reportQuery)
	}
	return cmd
}

func reportRemove(c *cli.Env) *cobra.Command {
	var wait cli.WaitFlag
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a saved report", Args: cli.WantArgs("NAME"),
		Example: `  tradepost report remove "Revenue by month"`,
	}
	wait.Register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.RunEdit(c, cmd, &wait, func(ctx context.Context, api *client.Client, w client.Wait) (client.EditResult, error) {
			r, err := findReport(ctx, api, args[0])
			if err != nil {
				return client.EditResult{}, err
			}
			return api.Records().Delete(ctx, "saved_report", r.ID, "", w)
		})
	}
	return cmd
}

// findReport returns the saved report with the given name or ID.
func findReport(ctx context.Context, cl *client.Client, name string) (api.SavedReport, error) {
	reports, err := cl.Reports().List(ctx)
	var names []string
	for _, r := range reports {
		if r.ID == name || crm.FoldText(r.Name) == crm.FoldText(name) {
			return r, nil
		}
		names = append(names, r.Name)
	}
	if err == nil {
		err = &crm.Error{Code: crm.CodeNotFound, Item: name, Message: "no such saved report" + query.Suggest(name, names)}
	}
	return api.SavedReport{}, err
}
