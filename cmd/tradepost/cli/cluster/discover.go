package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

func nodeDiscover(c *cli.Env) *cobra.Command {
	var role, site, key string
	cmd := &cobra.Command{
		Use: "discover", Short: "List the nodes that a client is sent to, the nearest healthy one first", Args: cli.Want(),
		Long: `List the nodes that serve a role and hold the territories of a site, in the order in
which clients try them. Any node answers, also one that is cut off.

Commands on records go to the next of them when the node at --addr does not serve, if
they have a token for it: a connector's holds everywhere, and --token-file may have
further lines "URL TOKEN". See docs/discovery.md.`,
		Example: `  tradepost node discover --site lisbon --role application`,
	}
	cmd.Flags().StringVar(&role, "role", string(discovery.Platform), "application (the browser app) or platform (the API)")
	cmd.Flags().StringVar(&site, "site", "", "where the client is (default: at the node that is asked)")
	cmd.Flags().StringVar(&key, "client", "", "the client's name, which decides when a shift moves it (default: yours)")
	cli.Complete(cmd, "role", string(discovery.Application), string(discovery.Platform))
	c.CompleteFlag(cmd, "site", cli.Named("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		d, err := api.Discover(cmd.Context(), discovery.Role(role), site, key)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(d.Nodes, func(e discovery.Endpoint) bool { return e.URL == "" }) {
			c.Note("nobody is sent to a node without an address; `tradepost node set NODE --url https://…` gives it one")
		}
		return c.Print(cli.One(d), endpointGrid(d.Nodes).Render)
	}
	return cmd
}

func endpointGrid(nodes []discovery.Endpoint) *cli.Grid {
	g := cli.Columns("node", "site", "url", "rtt", "state")
	for _, e := range nodes {
		rtt, state := "unmeasured", "serves"
		if e.Local {
			rtt = "same site"
		} else if e.RTTMillis > 0 {
			rtt = fmt.Sprintf("%.1f ms", e.RTTMillis)
		}
		if e.Standby {
			state = "stands by"
		}
		g.Add(e.Node, e.Site, e.URL, rtt, cmp.Or(e.Trouble, state))
	}
	return g
}

func nodeSet(c *cli.Env) *cobra.Command {
	var url string
	var start, stop []string
	change := api.NodeChange{Services: map[discovery.Role]discovery.Service{}}
	cmd := &cobra.Command{
		Use: "set NODE", Short: "Give a node its address for clients, and start or stop its roles", Args: cli.Want("NODE"),
		Long: `Say where clients reach a node, and start or stop roles while it runs. Clients send
their tokens to that address, so only an admin sets it, never the node. Ask a master.`,
		Example: `  tradepost node set 4 --url https://lisbon.example.com
  tradepost node set 2 --stop application`,
	}
	f := cmd.Flags()
	f.StringVar(&url, "url", "", `where clients are sent, as https://lisbon.example.com; "" for nowhere`)
	f.StringSliceVar(&start, "start", nil, "a role to serve: application or platform")
	f.StringSliceVar(&stop, "stop", nil, "a role to serve no more")
	f.BoolVar(&change.Force, "force", false, "stop a role also if its clients have no other node")
	cmd.MarkFlagsOneRequired("url", "start", "stop")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if f.Changed("url") {
			change.URL = new(strings.TrimSuffix(url, "/"))
		}
		for _, role := range start {
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.On}
		}
		for _, role := range stop {
			if slices.Contains(start, role) {
				return cli.Usage(role, "it is to be both started and stopped")
			}
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.Off}
		}
		cl, n, err := namedNode(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if _, err := cl.ChangeNode(cmd.Context(), n.Node, change); err != nil {
			return err
		}
		return cli.PrintDone(c, "changed", "node "+args[0])
	}
	return cmd
}
