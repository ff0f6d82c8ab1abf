package analyze

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func targetsCommand(c *cli.Env) *cobra.Command {
	var q api.TargetsQuery
	cmd := &cobra.Command{Use: "targets", Short: "Show won, pipeline and target for each salesperson", Args: cli.WantArgs(),
		Long: "Compare each salesperson's target with the opportunities whose close date is in the period.\n" +
			"Targets are records of the entity sales_target.",
		Example: "  tradepost analyze targets --month 2027-01 --months 3"}
	analysis[api.TargetsQuery, api.TargetReport]{request: client.Analytics.Targets, write: writeTargets, rows: targetRows}.bind(c, cmd, &q)
	cmd.Flags().StringVar(&q.Month, "month", "", "first `month`, such as 2027-01 (default: the current one)")
	cmd.Flags().IntVar(&q.Months, "months", 0, "number of months (default 1)")
	cmd.Flags().StringVar(&q.Site, "site", "", "list only the users of the site with this `name`")
	return cmd
}

func writeTargets(w io.Writer, r api.TargetReport) {
	writeMissingRates(w, r.MissingRates)
	fmt.Fprintf(w, "From %s to %s, in %s\n\n", r.From, r.To, cmp.Or(r.Currency, "no currency"))
	g := cli.NewGrid("salesperson", "target", "won", "attainment", "pipeline", "all open")
	g.RightAligned, r.Total.Name = []int{1, 2, 3, 4, 5}, "total"
	for _, row := range append(r.Rows, r.Total) {
		attainment := formatScaled("%.1f%%", 100, row.Attainment)
		g.Add(cmp.Or(row.Name, row.User, "(no owner)"), cmp.Or(row.Target, "-"), row.Won.Amount, attainment, row.Pipeline.Amount, row.Open.Amount)
	}
	g.Render(w)
	if r.Undated.Count > 0 {
		fmt.Fprintf(w, "\nWon without a close date, and not in the table: %d\n", r.Undated.Count)
	}
}

func targetRows(r api.TargetReport) csvTable {
	t := csvTable{header: "salesperson,target,won,attainment,pipeline,all_open,currency"}
	for _, row := range r.Rows {
		t.add(row.Name, row.Target, row.Won.Amount, row.Attainment, row.Pipeline.Amount, row.Open.Amount, r.Currency)
	}
	return t
}
