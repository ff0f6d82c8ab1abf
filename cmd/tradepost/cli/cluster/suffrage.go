package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func nodePromote(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "promote NODE",
		Short: "Promote a non-voting master to voter",
		Long: `Promote a master that joined with --role relay or was demoted. The command waits until
the master is healthy, has caught up and has become a voter. Run this command against
any master.

Use an odd number of voters. Committing an edit requires a majority: two of three, or
three of five.`,
		Example:           `  tradepost node promote 4`,
		Args:              cli.Want("NODE"),
		ValidArgsFunction: c.Live(cli.NodeNames),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, args []string) error {
			number, err := cli.ResolveNode(ctx, c, args[0])
			if err != nil {
				return err
			}
			if err := api.Promote(ctx, number); err != nil {
				return err
			}
			return cli.PrintDone(c, "promoted", "node "+args[0])
		}),
	}
}

func nodeDemote(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "demote NODE",
		Short: "Demote a voter to a non-voting master",
		Long: `Demote a voter. It keeps its data and continues to serve as a relay. If it is the
leader, it transfers leadership first. To replace a voter, promote the new one before
you demote the old one. Run this command against any master.

The command fails if no healthy majority would remain. It prompts for confirmation if
fewer voters than the autopilot's min-quorum would remain.`,
		Example:           `  tradepost node demote 2`,
		Args:              cli.Want("NODE"),
		ValidArgsFunction: c.Live(cli.NodeNames),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, args []string) error {
			number, err := cli.ResolveNode(ctx, c, args[0])
			if err != nil {
				return err
			}
			s, err := api.Autopilot(ctx)
			if err != nil {
				return err
			}
			if left, _ := s.VotersWithout(number); s.Server(number).Voter && left < s.Policy.MinQuorum && s.MayLeave(number) == nil {
				if err := c.Confirm(fmt.Sprintf("leave %s, with a failure tolerance of %d", cli.Count(left, "voter"), (left-1)/2)); err != nil {
					return err
				}
			}
			if err := api.Demote(ctx, number); err != nil {
				return err
			}
			return cli.PrintDone(c, "demoted", "node "+args[0])
		}),
	}
}
