package cluster

import (
	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func operatorCommand(c *cli.Env, raftRecover *cobra.Command) *cobra.Command {
	raft := cli.Grouped(&cobra.Command{Use: "raft", Short: "The masters' Raft configuration"}, raftList(c), raftRemove(c), raftTransfer(c), raftRecover)
	return cli.Grouped(&cobra.Command{Use: "operator", Short: "Operations on the cluster's machinery"}, raft, autopilotCommand(c), gossipCommand(c))
}

func raftList(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "list-peers", Short: "List the masters in Raft, and which of them vote", Args: cli.Want(), RunE: func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		peers, err := api.Peers(cmd.Context())
		if err != nil {
			return err
		}
		if len(peers) > 0 && peers[0].Stale {
			c.Note("source: local (stale). No master leads, so this is what the one asked knew last. Start a majority of the voters; if they are lost for good, see `tradepost operator raft recover --help`")
		}
		g := cli.Columns("id", "address", "suffrage", "leader")
		for _, p := range peers {
			g.Add(p.ID, p.Address, p.Suffrage, p.Leader)
		}
		return c.Print(cli.List(peers), g.Render)
	}}
}

func raftRemove(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "remove-peer ID", Short: "Remove a master from Raft for good", Args: cli.Want("ID"), RunE: func(cmd *cobra.Command, args []string) error {
		if err := c.Confirm("remove master " + args[0] + " from Raft"); err != nil {
			return err
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		if err := api.RemovePeer(cmd.Context(), args[0]); err != nil {
			return err
		}
		return cli.PrintDone(c, "removed", args[0])
	}}
}

func raftTransfer(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "transfer-leader [ID]", Short: "Hand leadership to a master, or to whom Raft likes", Args: cli.Want("[ID]"), RunE: func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		to := ""
		if len(args) == 1 {
			to = args[0]
		}
		if err := api.TransferLeader(cmd.Context(), to); err != nil {
			return err
		}
		return cli.PrintDone(c, "leadership transferred", to)
	}}
}
