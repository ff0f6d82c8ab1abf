package access

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func anomalyCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use: "anomaly", Short: "Manage users with unusual read volume",
		Long: `Detect unusual read volume. Each node counts the distinct records that each user reads per
hour. A user who exceeds the node's quota raises an alert in the review queue. At 1.5
times the quota they must re-authenticate; at 2 times they are blocked for the rest of the
hour. See docs/administration/audit.md.`,
	}, anomalyList(c), anomalyUnblock(c))
}

func anomalyList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List each user's read volume on this node in this hour", Args: cli.WantArgs(),
		Example: `  tradepost audit anomaly list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			volumes, err := api.Anomalies().ReadVolumes(cmd.Context())
			if err != nil {
				return err
			}
			g := cli.NewGrid("actor", "viewed", "exported", "baseline", "state")
			for _, volume := range volumes {
				g.Add(volume.Actor, volume.Viewed, volume.Exported, volume.Baseline, volume.State)
			}
			return c.Print(cli.NewListing(volumes), g.Render)
		}}
}

func anomalyUnblock(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "unblock EMAIL", Short: "Unblock a user who exceeded the read quota", Args: cli.WantArgs("EMAIL"),
		Long: `Unblock a user who exceeded the hourly read quota on this node. This resets their quota.
Confirm why they need the data before you unblock them.`,
		Example: `  tradepost audit anomaly unblock ana@example.com`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := api.Anomalies().Unblock(cmd.Context(), args[0]); err != nil {
				return err
			}
			return cli.PrintDone(c, "unblocked", args[0])
		},
	}
}
