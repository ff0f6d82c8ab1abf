package data

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func reportRun(c *cli.Env) *cobra.Command {
	var format, language string
	cmd := &cobra.Command{
		Use: "run NAME", Short: "Run a saved report, or export it as CSV or PDF", Args: cli.WantArgs("NAME"),
		Long: `Run a saved report, or export it as CSV or PDF.

To save, list, change and delete reports, use "tradepost record" with the entity
saved_report. Its fields have the names of the flags of "tradepost report".`,
		Example: `  tradepost record create saved_report name="Revenue by month" entity=order group=order_date:month measure='sum(total)'
  tradepost record list saved_report
  tradepost report run "Revenue by month"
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

// findReport returns the saved report with the given name or ID.
func findReport(ctx context.Context, cl *client.Client, name string) (api.SavedReport, error) {
	reports, err := cl.Reports().List(ctx)
	if err != nil {
		return api.SavedReport{}, err
	}
	return findSaved(reports, "report", name, func(r api.SavedReport) (id, name string) { return r.ID, r.Name })
}
