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
		Long: `Promote a non-voting master: one that was added with --role nonvoter or was demoted. The command
waits until the master is healthy, has caught up and has become a voter. Run this command
against any master.

Use an odd number of voters. Committing an edit requires a majority: two of three, or
three of five.`,
		Example:           `  tradepost node promote 4`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
		RunE: cli.WithClient(c, func(ctx context.Context, api *client.Client, args []string) error {
			number, err := cli.ResolveNode(ctx, c, args[0])
			if err != nil {
				return err
			}
			if err := api.Nodes().Promote(ctx, number); err != nil {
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
		Long: `Demote a voter. It keeps its data and continues to serve as a non-voting master. If it is
the leader, it transfers leadership first. To replace a voter, promote the new one before
you demote the old one. Run this command against any master.

The command fails if no healthy majority would remain. It prompts for confirmation if
fewer voters than the autopilot's min-quorum would remain.`,
		Example:           `  tradepost node demote 2`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
		RunE: cli.WithClient(c, func(ctx context.Context, api *client.Client, args []string) error {
			number, err := cli.ResolveNode(ctx, c, args[0])
			if err != nil {
				return err
			}
			s, err := api.Raft().Autopilot(ctx)
			if err != nil {
				return err
			}
			if remaining, _ := s.VotersWithout(number); s.Server(number).Voter && remaining < s.Policy.MinQuorum && s.CheckDemotion(number) == nil {
				if err := c.Confirm(fmt.Sprintf("leave %s, with a failure tolerance of %d", cli.FormatCount(remaining, "voter"), (remaining-1)/2)); err != nil {
					return err
				}
			}
			if err := api.Nodes().Demote(ctx, number); err != nil {
				return err
			}
			return cli.PrintDone(c, "demoted", "node "+args[0])
		}),
	}
}
