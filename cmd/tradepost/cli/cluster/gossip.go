package cluster

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func gossipCommand(c *cli.Env) *cobra.Command {
	keys := &cobra.Command{
		Use:     "list",
		Short:   "List the gossip encryption keys installed on a node",
		Example: `  tradepost operator gossip list`,
		Args:    cli.WantArgs(),
		RunE:    cli.WithClient(c, func(ctx context.Context, api *client.Client, _ []string) error { return printGossipKeys(ctx, c, api) }),
	}
	rotate := &cobra.Command{
		Use:   "rotate",
		Short: "Rotate the gossip encryption key",
		Long: `Generate a new gossip encryption key. Keys also rotate automatically every month and
whenever a node is removed. All nodes install the new key, start using it after two
minutes, and delete the old key three minutes later. An offline node fetches the key
when it reconnects. Run this command against any master.`,
		Example: `  tradepost operator gossip rotate`,
		Args:    cli.WantArgs(),
		RunE: cli.WithClient(c, func(ctx context.Context, api *client.Client, _ []string) error {
			if err := api.Gossip().RotateKey(ctx); err != nil {
				return err
			}
			return printGossipKeys(ctx, c, api)
		}),
	}
	return cli.CommandGroup(&cobra.Command{Use: "gossip", Short: "Manage the gossip encryption keys"}, keys, rotate)
}

func fetchGossip(ctx context.Context, c *cli.Env, cl *client.Client) (api.GossipStatus, error) {
	gossip, err := cl.Gossip().Status(ctx)
	if err == nil && !gossip.Enabled {
		c.Note("Gossip is disabled on this node. Set listen.gossip to enable it.")
	}
	return gossip, err
}

func printGossipKeys(ctx context.Context, c *cli.Env, api *client.Client) error {
	gossip, err := fetchGossip(ctx, c, api)
	if err != nil {
		return err
	}
	g := cli.NewGrid("key", "state", "primary from")
	for _, k := range gossip.Keys {
		g.Add(k.ID, k.State, timeCell(k.From))
	}
	return c.Print(cli.NewListing(gossip.Keys), g.Render)
}

func timeCell(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}
