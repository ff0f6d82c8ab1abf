package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// joinTokenTTL leaves time to pass a join command on to someone at the site.
const joinTokenTTL = 24 * time.Hour

func nodeAdd(c *cli.Env) *cobra.Command {
	var in api.NewNode
	cmd := &cobra.Command{
		Use:   "add SITE",
		Short: "Add a branch or a master, and print the command for its machine",
		Long: `Add a node, and print the command to run on its machine. The command contains a join
token, which works once and must be kept secret. Run this command against a master.

With --city, a site that does not exist is created, with the city's country and time zone.
A small town gets those of head office, unless you add a country code: "Puerto Williams, CL".
A new branch gets a new territory with the site's name, unless you choose existing ones.

If a token is lost or has expired, repeat the command. This revokes the earlier token of
the same branch, or of the master with the same URL. "tradepost node list" shows the
nodes that are waiting to join, and "tradepost node remove" cancels one.`,
		Example: `  tradepost node add lisbon --city Lisbon
  tradepost node add porto --city Porto --territories iberia --url https://porto.crm.internal
  tradepost node add hq --role master --url https://hq2.example.com --url https://hq3.example.com`,
		Args:              cli.WantArgs("SITE"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("site", "name")),
	}
	f := cmd.Flags()
	f.StringVar(&in.City, "city", "", "city of a new site, such as Lisbon or \"Portland, ME\"")
	f.StringSliceVar(&in.Territories, "territories", nil, "existing territories that a new site holds; the first is its default")
	f.BoolVar(&in.AllTerritories, "all-territories", false, "give a new site all territories that exist now")
	f.StringVar(&in.Role, "role", "replica", "replica, relay (a replica that serves others), master, or nonvoter (a master without a vote)")
	urls := f.StringArray("url", nil, "URL of the node (default: the branch's previous URL, or else its local address); repeat it to add several masters")
	ttl := f.Duration("ttl", joinTokenTTL, "time until the token expires")
	cli.CompleteFlagChoices(cmd, "role", crm.JoinRoles...)
	c.CompleteFlagFromNode(cmd, "territories", cli.CompleteFieldValues("territory", "code"))
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, args []string) error {
		in.Site, in.TTL = args[0], new(api.Duration(*ttl))
		nodeURLs, err := urlPerNode(*urls, in.Role)
		if err != nil {
			return err
		}
		for _, in.URL = range nodeURLs {
			token, err := cl.Nodes().Add(ctx, in)
			if err != nil {
				return err
			}
			if in.URL == "" && token.URL != "" {
				c.Note("The branch keeps its URL, %s. Make sure that its host name resolves to the new machine.", token.URL)
			}
			if err := printJoinCommand(c, token); err != nil {
				return err
			}
		}
		return nil
	})
	return cmd
}

// urlPerNode validates all URLs before the first node is added. Without any, there is one node with the URL "".
func urlPerNode(given []string, role string) (urls []string, err error) {
	if len(given) == 0 {
		return []string{""}, nil
	}
	if len(given) > 1 && (role == "replica" || role == "relay") {
		return nil, cli.UsageError("--url", "a site has only one replica; pass one URL, or --role master")
	}
	for _, text := range given {
		url, err := nodeurl.Parse(text)
		if err != nil {
			return nil, err
		}
		if slices.Contains(urls, url) {
			return nil, cli.UsageError("--url", "%s is given twice; give each node its own URL", url)
		}
		urls = append(urls, url)
	}
	return urls, nil
}

func printJoinCommand(c *cli.Env, t api.JoinToken) error {
	if t.SiteCreated {
		c.Note("Created site %s in %s (%s, %s).", t.Site, t.City, t.Country, t.TimeZone)
	}
	if t.SiteCreated && len(t.Territories) > 0 {
		c.Note("Its territories: %s.", strings.Join(t.Territories, ", "))
	}
	if t.Replaced {
		c.Note("The earlier command for this node no longer works.")
	}
	if t.LocalOnly {
		c.Note("Warning: the masters have only loopback addresses, so the command works only on their machine. " +
			"For another machine, start the master with --url https://NAME, and add the node again.")
	}
	machine := cmp.Or(nodeurl.Host(t.URL), "the new machine")
	c.Note("Run this on %s before %s:", machine, formatExpiry(t.JoinTokenInfo))
	output := struct {
		SchemaVersion int `json:"schema_version"`
		api.JoinToken
	}{cli.SchemaVersion, t}
	return c.Print(output, func(w io.Writer) { fmt.Fprintln(w, t.Command) })
}
