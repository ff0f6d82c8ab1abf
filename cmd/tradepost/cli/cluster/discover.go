package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

func nodeDiscover(c *cli.Env) *cobra.Command {
	var role, site, clientName string
	cmd := &cobra.Command{
		Use:   "discover",
		Short: "List the nodes that serve a site, nearest healthy first",
		Long: `List the nodes that run a service and store a site's territories, in the order in which
clients try them. You can run this command against any node, even one that is offline.

If the node at --addr is unavailable, record commands fail over to the next node for
which they have a token. A service account's API key is valid on every node, and
--token-file may contain additional lines of the form "URL TOKEN". See
docs/operations/cluster.md.`,
		Example: `  tradepost node discover --site lisbon --role application`,
		Args:    cli.WantArgs(),
	}
	cmd.Flags().StringVar(&role, "role", string(discovery.Platform), "service: application (the web app and customer portal) or platform (the API)")
	cmd.Flags().StringVar(&site, "site", "", "site of the client (default: the site of the node at --addr)")
	cmd.Flags().StringVar(&clientName, "client", "",
		"client name, which determines the rollout stage at which the client moves to a new node (default: your name)")
	cli.CompleteFlagChoices(cmd, "role", string(discovery.Application), string(discovery.Platform))
	c.CompleteFlagFromNode(cmd, "site", cli.CompleteFieldValues("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.Client()
		if err != nil {
			return err
		}
		d, err := api.Nodes().Discover(cmd.Context(), discovery.Role(role), site, clientName)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(d.Nodes, func(e discovery.Endpoint) bool { return e.URL == "" }) {
			c.Note("Nodes without a URL receive no clients. Start them with --url.")
		}
		return c.Print(cli.NewDetail(d), endpointGrid(d.Nodes).Render)
	}
	return cmd
}

func endpointGrid(nodes []discovery.Endpoint) *cli.Grid {
	g := cli.NewGrid("node", "site", "url", "rtt", "state")
	for _, e := range nodes {
		rtt, state := "unmeasured", "serving"
		if e.Local {
			rtt = "same site"
		} else if e.RTTMillis > 0 {
			rtt = fmt.Sprintf("%.1f ms", e.RTTMillis)
		}
		if e.Standby {
			state = "standby"
		}
		g.Add(e.Node, e.Site, e.URL, rtt, cmp.Or(e.LastError, state))
	}
	return g
}

func nodeSet(c *cli.Env) *cobra.Command {
	var start, stop []string
	change := api.NodeChange{Services: map[discovery.Role]discovery.Service{}}
	cmd := &cobra.Command{
		Use:   "set NODE",
		Short: "Start or stop a node's services",
		Long: `Start or stop a node's services without a restart. The application service serves the web
app and the customer portal, and the platform service serves the API. Run this command
against a master.`,
		Example:           `  tradepost node set 2 --stop application`,
		Args:              cli.WantArgs("NODE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteNodeNames),
	}
	f := cmd.Flags()
	f.StringSliceVar(&start, "start", nil, "service to start: application (the web app and customer portal) or platform (the API)")
	f.StringSliceVar(&stop, "stop", nil, "service to stop: application (the web app and customer portal) or platform (the API)")
	f.BoolVar(&change.Force, "force", false, "stop a service even if no other node can serve its clients")
	cmd.MarkFlagsOneRequired("start", "stop")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for _, role := range start {
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.On}
		}
		for _, role := range stop {
			if slices.Contains(start, role) {
				return cli.UsageError(role, "cannot start and stop the same role")
			}
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.Off}
		}
		cl, n, err := lookUpNode(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if _, err := cl.Nodes().Update(cmd.Context(), n.Node, change); err != nil {
			return err
		}
		return cli.PrintDone(c, "updated", "node "+args[0])
	}
	return cmd
}
