package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func operatorCommand(c *cli.Env, raftRecover *cobra.Command) *cobra.Command {
	raft := cli.CommandGroup(&cobra.Command{Use: "raft", Short: "Manage the Raft configuration"}, raftList(c), raftTransfer(c), raftRecover)
	group := &cobra.Command{Use: "operator", Short: "Manage Raft, upgrades, keys and other cluster internals"}
	return cli.CommandGroup(group, raft, autopilotCommand(c), gossipCommand(c))
}

func raftList(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "list-peers",
		Short:   "List the Raft peers and their voting status",
		Example: `  tradepost operator raft list-peers`,
		Args:    cli.WantArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			peers, err := api.Raft().Peers(cmd.Context())
			if err != nil {
				return err
			}
			if len(peers) > 0 && peers[0].Stale {
				c.Note("source: local (stale). There is no cluster leader, " +
					"so this is the last configuration known to this master. Start a majority of the voters. " +
					"If they are permanently lost, see `tradepost operator raft recover --help`.")
			}
			g := cli.NewGrid("id", "address", "suffrage", "leader")
			for _, p := range peers {
				g.Add(p.ID, p.Address, p.Suffrage, p.Leader)
			}
			return c.Print(cli.NewListing(peers), g.Render)
		},
	}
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
