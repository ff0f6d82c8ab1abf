package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
)

// rediscover is how long commands go by the nodes that an earlier one was told of.
const rediscover = time.Minute

// failover lets commands on records go to another node if the one at addr does not serve.
func (c *cli) failover(addr, token string) *client.Failover {
	f := &client.Failover{Sticky: true, Tokens: c.otherTokens, Patience: c.timeout, Refresh: rediscover, Now: c.now, Moved: func(url string) {
		if url != addr {
			c.note("%s does not serve; %s answers in its place", addr, url)
		}
	}}
	cache, _ := c.lookup("XDG_CACHE_HOME")
	if home, _ := c.lookup("HOME"); cache == "" && home != "" {
		cache = filepath.Join(home, ".cache")
	}
	if cache != "" {
		f.File = filepath.Join(cache, "tradepost", fmt.Sprintf("nodes-%.8x.json", sha256.Sum256([]byte(addr+" "+token))))
	}
	return f
}

// splitTokens takes the lines "URL TOKEN" off the text of a token file.
func splitTokens(text string) (rest string, others map[string]string) {
	others = map[string]string{}
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) == 2 && discovery.CheckURL(words[0]) == nil {
			others[words[0]] = words[1]
		} else {
			rest += line
		}
	}
	return strings.TrimSpace(rest), others
}

func (c *cli) nodeDiscover() *cobra.Command {
	var role, site, key string
	cmd := &cobra.Command{
		Use: "discover", Short: "List the nodes that a client is sent to, the nearest healthy one first", Args: want(),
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
	complete(cmd, "role", string(discovery.Application), string(discovery.Platform))
	c.completeFlag(cmd, "site", named("site", "name"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := c.client()
		if err != nil {
			return err
		}
		d, err := api.Discover(cmd.Context(), discovery.Role(role), site, key)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(d.Nodes, func(e discovery.Endpoint) bool { return e.URL == "" }) {
			c.note("nobody is sent to a node without an address; `tradepost node set NODE --url https://…` gives it one")
		}
		return c.print(one(d), endpointGrid(d.Nodes).render)
	}
	return cmd
}

func endpointGrid(nodes []discovery.Endpoint) *grid {
	g := columns("node", "site", "url", "rtt", "state")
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
		g.add(e.Node, e.Site, e.URL, rtt, cmp.Or(e.Trouble, state))
	}
	return g
}

func (c *cli) nodeSet() *cobra.Command {
	var url string
	var start, stop []string
	change := api.NodeChange{Services: map[discovery.Role]discovery.Service{}}
	cmd := &cobra.Command{
		Use: "set NODE", Short: "Give a node its address for clients, and start or stop its roles", Args: want("NODE"),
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
				return usage(role, "it is to be both started and stopped")
			}
			change.Services[discovery.Role(role)] = discovery.Service{State: discovery.Off}
		}
		cl, n, err := c.namedNode(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if _, err := cl.ChangeNode(cmd.Context(), n.Node, change); err != nil {
			return err
		}
		return c.printDone("changed", "node "+args[0])
	}
	return cmd
}
