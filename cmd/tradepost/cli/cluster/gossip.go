package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func gossipCommand(c *cli.Env) *cobra.Command {
	members := &cobra.Command{Use: "members", Short: "List the nodes that this one hears of by gossip", Args: cli.Want(), RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error { return gossipMembers(ctx, c, api) })}
	keys := &cobra.Command{Use: "list", Short: "List the keys of gossip that this node has, by their names", Args: cli.Want(), RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error { return gossipKeys(ctx, c, api) })}
	rotate := &cobra.Command{
		Use: "rotate", Short: "Give gossip a new key",
		Long: `Make a new key of gossip now; one comes by itself every month, and when a node is
removed. All nodes install it, use it after two minutes, and remove the old one three
minutes later. A node that is away fetches it when it is back. Ask any master.`,
		Args: cli.Want(),
		RunE: cli.AtNode(c, func(ctx context.Context, api *client.Client, _ []string) error {
			if err := api.RotateGossipKey(ctx); err != nil {
				return err
			}
			return gossipKeys(ctx, c, api)
		}),
	}
	return cli.Grouped(&cobra.Command{Use: "gossip", Short: "The members and keys of gossip"}, members, keys, rotate)
}

func gossipOf(ctx context.Context, c *cli.Env, cl *client.Client) (api.Gossip, error) {
	gossip, err := cl.Gossip(ctx)
	if err == nil && !gossip.On {
		c.Note("this node does not gossip; the setting listen.gossip turns that on")
	}
	return gossip, err
}

func gossipMembers(ctx context.Context, c *cli.Env, api *client.Client) error {
	gossip, err := gossipOf(ctx, c, api)
	if err != nil {
		return err
	}
	g := cli.Columns("node", "site", "role", "state", "since", "round trip")
	for _, m := range gossip.Members {
		rtt := "unmeasured"
		if m.RTTMillis > 0 {
			rtt = fmt.Sprintf("%.1f ms", m.RTTMillis)
		}
		g.Add(m.Node, m.Site, m.Role, m.State, timeCell(m.Since), rtt)
	}
	return c.Print(cli.List(gossip.Members), g.Render)
}

func gossipKeys(ctx context.Context, c *cli.Env, api *client.Client) error {
	gossip, err := gossipOf(ctx, c, api)
	if err != nil {
		return err
	}
	g := cli.Columns("key", "state", "primary from")
	for _, k := range gossip.Keys {
		g.Add(k.ID, k.State, timeCell(k.From))
	}
	return c.Print(cli.List(gossip.Keys), g.Render)
}

func timeCell(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}
