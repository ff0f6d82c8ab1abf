// Package analyze implements "tradepost analyze".
package analyze

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

// Command returns "tradepost analyze" and its subcommands.
func Command(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "analyze", Short: "Segment customers, score records and forecast sales",
		Long: "Analyze the records that you may read. Analyses run at any node, also while it is offline."},
		forecastCommand(c), funnelCommand(c), trendsCommand(c), targetsCommand(c),
		rfmCommand(c), clustersCommand(c), segmentsCommand(c), customerValueCommand(c),
		scoreCommand(c),
		rulesCommand(c), suggestCommand(c),
		modelCommand(c),
		referenceCommand(c),
	)
}

func addAsOfFlag(cmd *cobra.Command, value *string) {
	cmd.Flags().StringVar(value, "as-of", "", "last `date` whose data is used, such as 2026-03-31 (default today)")
}
