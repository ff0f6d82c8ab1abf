package access

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func insiderCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{
		Use: "anomaly", Short: "Manage users with unusual read volume",
		Long: `Detect unusual read volume. Each node counts the distinct records that each user reads per
hour. A user who exceeds the node's quota raises an alert in the review queue. At 1.5
times the quota they must re-authenticate; at 2 times they are blocked for the rest of the
hour. See docs/insider.md.`,
	}, insiderList(c), insiderLift(c))
}

func insiderList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List each user's read volume on this node in this hour", Args: cli.Want(),
		Example: `  tradepost audit anomaly list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			watched, err := api.Watched(cmd.Context())
			if err != nil {
				return err
			}
			g := cli.Columns("actor", "viewed", "exported", "baseline", "state")
			for _, a := range watched {
				g.Add(a.Actor, a.Shown, a.Exported, a.Usual, a.State)
			}
			return c.Print(cli.List(watched), g.Render)
		}}
}

func insiderLift(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "unblock EMAIL", Short: "Unblock a user who exceeded the read quota", Args: cli.Want("EMAIL"),
		Long: `Unblock a user who exceeded the hourly read quota on this node. The user can then read the
same number of records again. Confirm why they need the data before you unblock them.`,
		Example: `  tradepost audit anomaly unblock ana@example.com`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := api.Lift(cmd.Context(), args[0]); err != nil {
				return err
			}
			return cli.PrintDone(c, "unblocked", args[0])
		},
	}
}
