package access

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func insiderCommand(c *cli.Env) *cobra.Command {
	return cli.Grouped(&cobra.Command{
		Use: "insider", Short: "Who sees unusually many records at a node",
		Long: `Each node counts how many different records everybody sees in an hour. Who sees more
than the node's quota is told of on the attention list, and at one and a half and
twice of it held up until the hour is over. docs/insider.md tells more.`,
	}, insiderList(c), insiderLift(c))
}

func insiderList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "What everybody has seen at this node in this hour", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		watched, err := api.Watched(cmd.Context())
		if err != nil {
			return err
		}
		g := cli.Columns("actor", "shown", "exported", "unusual above", "state")
		for _, a := range watched {
			g.Add(a.Actor, a.Shown, a.Exported, a.Usual, a.State)
		}
		return c.Print(cli.List(watched), g.Render)
	}}
}

func insiderLift(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "lift EMAIL", Short: "Let somebody go on whom this node holds up", Args: cli.Want("EMAIL"),
		Long: `Let somebody go on whom this node holds up because of all that they have seen in this
hour. They may see as much again. Ask first what it is for.`,
		Example: `  tradepost insider lift ana@example.com`,
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := api.Lift(cmd.Context(), args[0]); err != nil {
				return err
			}
			return cli.PrintDone(c, "lets go on", args[0])
		},
	}
}
