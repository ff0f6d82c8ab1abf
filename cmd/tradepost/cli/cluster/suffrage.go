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
		Use: "promote NODE", Short: "Give a master a vote",
		Long: `Let a master vote that joined with --role relay or was demoted, by the number that
node list shows. It becomes a voter once it is healthy and has caught up; the command
waits for that. Ask any master. Give an odd number of masters a vote: two of three or
three of five must reach each other to decide.`,
		Args: cli.Want("NODE"),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, args []string) error {
			number, err := NodeNumber(args[0])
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
		Use: "demote NODE", Short: "Take a master's vote, and let it go on as a relay",
		Long: `Take the vote of a master, by the number that node list shows. It keeps its data and
serves on; if it leads it hands over first. This is refused if no healthy majority would
be left, and you are asked if fewer voters than the autopilot's min-quorum would be.
To move a vote, promote first and demote then. Ask any master.`,
		Args: cli.Want("NODE"),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, args []string) error {
			number, err := NodeNumber(args[0])
			if err != nil {
				return err
			}
			s, err := api.Autopilot(ctx)
			if err != nil {
				return err
			}
			if left, _ := s.VotersWithout(number); s.Server(number).Voter && left < s.Policy.MinQuorum && s.MayLeave(number) == nil {
				if err := c.Confirm(fmt.Sprintf("leave %s, of which %d may fail", cli.Count(left, "voter"), (left-1)/2)); err != nil {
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
