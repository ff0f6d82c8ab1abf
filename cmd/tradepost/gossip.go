package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

func (c *cli) gossipCommand() *cobra.Command {
	members := &cobra.Command{Use: "members", Short: "List the nodes that this one hears of by gossip", Args: want(), RunE: c.atNode(c.gossipMembers)}
	keys := &cobra.Command{Use: "list", Short: "List the keys of gossip that this node has, by their names", Args: want(), RunE: c.atNode(c.gossipKeys)}
	rotate := &cobra.Command{
		Use: "rotate", Short: "Give gossip a new key",
		Long: `Make a new key of gossip now; one comes by itself every month, and when a node is
removed. All nodes install it, use it after two minutes, and remove the old one three
minutes later. A node that is away fetches it when it is back. Ask any master.`,
		Args: want(),
		RunE: c.atNode(func(ctx context.Context, api *client.Client, _ []string) error {
			if err := api.RotateGossipKey(ctx); err != nil {
				return err
			}
			return c.gossipKeys(ctx, api, nil)
		}),
	}
	return grouped(&cobra.Command{Use: "gossip", Short: "The members and keys of gossip"}, members, keys, rotate)
}

func (c *cli) gossipOf(ctx context.Context, cl *client.Client) (api.Gossip, error) {
	gossip, err := cl.Gossip(ctx)
	if err == nil && !gossip.On {
		c.note("this node does not gossip; the setting listen.gossip turns that on")
	}
	return gossip, err
}

func (c *cli) gossipMembers(ctx context.Context, api *client.Client, _ []string) error {
	gossip, err := c.gossipOf(ctx, api)
	if err != nil {
		return err
	}
	g := columns("node", "site", "role", "state", "since", "round trip")
	for _, m := range gossip.Members {
		rtt := "unmeasured"
		if m.RTTMillis > 0 {
			rtt = fmt.Sprintf("%.1f ms", m.RTTMillis)
		}
		g.add(m.Node, m.Site, m.Role, m.State, timeCell(m.Since), rtt)
	}
	return c.print(list(gossip.Members), g.render)
}

func (c *cli) gossipKeys(ctx context.Context, api *client.Client, _ []string) error {
	gossip, err := c.gossipOf(ctx, api)
	if err != nil {
		return err
	}
	g := columns("key", "state", "primary from")
	for _, k := range gossip.Keys {
		g.add(k.ID, k.State, timeCell(k.From))
	}
	return c.print(list(gossip.Keys), g.render)
}

func timeCell(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}
