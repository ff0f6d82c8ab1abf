package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func operatorCommand(c *cli.Env, raftRecover *cobra.Command) *cobra.Command {
	raft := cli.CommandGroup(&cobra.Command{Use: "raft", Short: "Manage the Raft configuration"}, raftTransfer(c), raftRecover)
	group := &cobra.Command{Use: "operator", Short: "Manage Raft, upgrades, keys and other cluster internals"}
	return cli.CommandGroup(group, raft, autopilotCommand(c))
}

func raftTransfer(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "transfer-leader [NODE]",
		Short: "Transfer Raft leadership to another master",
		Long:  `Transfer leadership to NODE. If NODE is omitted, Raft chooses the new leader.`,
		Example: `  tradepost operator raft transfer-leader
  tradepost operator raft transfer-leader node-2`,
		Args:              cli.WantArgs("[NODE]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			to := ""
			if len(args) == 1 {
				if to, err = raftID(cmd.Context(), c, args[0]); err != nil {
					return err
				}
			}
			if err := api.Raft().TransferLeader(cmd.Context(), to); err != nil {
				return err
			}
			return cli.PrintDone(c, "leadership transferred", to)
		},
	}
}

// raftID returns the Raft server ID of the node that arg refers to.
func raftID(ctx context.Context, c *cli.Env, arg string) (string, error) {
	n, err := cli.ResolveNode(ctx, c, arg)
	return fmt.Sprintf("node-%d", n), err
}
