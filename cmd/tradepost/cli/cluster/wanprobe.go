package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func wanProbe(c *cli.Env) *cobra.Command {
	var throughput, fromHere, detailed bool
	var location string
	cmd := &cobra.Command{
		Use:   "probe",
		Short: "Measure the links from a node or from this machine",
		Long: `Send 20 probes from the node at --addr to every node that it can reach: over TCP to the
sync ports of masters and relays, and over UDP to nodes that use gossip. Nodes also
probe automatically, a few links at a time.

With --from-here, this machine instead sends 20 unauthenticated requests to the HTTP
port of each node. Add --as to store the results on a master, so that plans can include
an office that has no node.`,
		Example: "  tradepost wan probe --throughput\n  tradepost wan probe --from-here --as Porto",
		Args:    cli.WantArgs(),
	}
	cmd.Flags().BoolVar(&throughput, "throughput", false, "also measure throughput by downloading up to 256 KiB over each TCP link")
	cmd.Flags().BoolVar(&fromHere, "from-here", false, "measure from this machine instead of the node")
	cmd.Flags().StringVar(&location, "as", "", "site or city to store this machine's results under")
	cmd.MarkFlagsMutuallyExclusive("throughput", "from-here")
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "any probes were lost")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if location != "" && (!fromHere || !wan.ValidLocation(location)) {
			return cli.UsageError("--as", "must be a site or city name, and requires --from-here")
		}
		api, err := c.Client()
		if err != nil {
			return err
		}
		var links []wan.Link
		if fromHere {
			links, err = probeFromHere(cmd.Context(), c, api, location)
		} else {
			if !cmd.Flags().Changed("timeout") {
				api.HTTP.Timeout = max(c.Timeout, 10*time.Minute) // probing an unreachable node takes 10 s
			}
			links, err = api.WAN().Probe(cmd.Context(), throughput)
		}
		if err != nil {
			return err
		}
		return cmp.Or(printLinks(c, links), cli.NeedsReviewIf(detailed && slices.ContainsFunc(links, func(l wan.Link) bool { return l.Loss > 0 })))
	}
	return cmd
}

// probeFromHere measures the round-trip time from this machine to each node. If location is not empty, it
// stores the results in the cluster under that name.
func probeFromHere(ctx context.Context, c *cli.Env, cl *client.Client, location string) ([]wan.Link, error) {
	nodes, err := cl.Nodes().List(ctx)
	if err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(n api.Node) bool { return n.Status == "removed" })
	links, probeResults := make([]wan.Link, len(nodes)), make([]wan.Train, len(nodes))
	var group errgroup.Group
	group.SetLimit(16)
	for i, n := range nodes {
		group.Go(func() error {
			rtts, err := measureRTTs(ctx, cl, n)
			links[i] = wan.Link{From: cmp.Or(location, "here"), To: cmp.Or(n.City, n.Site), ToNode: uint32(n.Node), Source: wan.HTTP,
				Probes: 1, Probed: c.Now(), Loss: float64(wan.EchoesPerProbe-len(rtts)) / wan.EchoesPerProbe, Stats: wan.Summarize(rtts)}
			if err != nil {
				links[i].Error = err.Error()
			}
			probeResults[i] = wan.NewTrain(uint32(n.Node), rtts)
			return ctx.Err()
		})
	}
	if err := group.Wait(); err != nil || location == "" {
		return links, err
	}
	return links, cl.WAN().Submit(ctx, location, probeResults)
}

// measureRTTs measures round-trip times to a node. It sends no API token, because the node's address may
// have been reported by a replica and never verified.
func measureRTTs(ctx context.Context, cl *client.Client, n api.Node) ([]time.Duration, error) {
	target := &client.Client{BaseURL: n.URL, HTTP: cl.HTTP}
	if n.Self {
		target.BaseURL = cl.BaseURL
	} else if n.URL == "" {
		return nil, errors.New("the node has no URL; start it with --url")
	}
	return target.WAN().Echo(ctx)
}

func wanLinks(c *cli.Env) *cobra.Command {
	var period time.Duration
	cmd := &cobra.Command{
		Use:   "links [SITE] [SITE]",
		Short: "Show the latency, jitter, loss and throughput of links",
		Long: `Show the latest probe of each link. Under "tradepost dev", also show the state of the
simulated links.

For one site, a pair of sites or a time range, show all probes, oldest first. Each node
keeps the last 20,000 that it measured or received. A master has those of all nodes; a
replica keeps its own for longer.`,
		Example:           "  tradepost wan links\n  tradepost wan links lisbon frankfurt --last 72h",
		Args:              cli.WantArgs("[SITE]", "[SITE]"),
		ValidArgsFunction: c.CompleteFromNode(cli.CompleteFieldValues("site", "name")),
	}
	cmd.Flags().DurationVar(&period, "last", 24*time.Hour, "time range of the probes, ending now")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		if len(args) == 0 && !cmd.Flags().Changed("last") {
			return printCurrentLinks(cmd.Context(), c, cl)
		}
		var sites [2]string
		copy(sites[:], args)
		links, err := cl.WAN().History(cmd.Context(), sites[0], sites[1], period)
		if err != nil {
			return err
		}
		return printLinks(c, links)
	}
	return cmd
}

func printCurrentLinks(ctx context.Context, c *cli.Env, cl *client.Client) error {
	links, err := cl.WAN().Links(ctx)
	if err != nil {
		return err
	}
	warnIfPartial(c, links.Partial)
	simulated, err := cl.SimulatedWAN().Links(ctx)
	if err != nil && crm.CodeOf(err) != crm.CodeNotFound { // not found: the WAN is real
		return err
	}
	out := struct {
		cli.Listing[wan.Link]
		Simulated []api.SimulatedLink `json:"simulated,omitempty"`
	}{cli.NewListing(links.Items), simulated}
	return c.Print(out, func(w io.Writer) {
		showLinks(w, links.Items, c.Now().Location())
		if len(simulated) > 0 {
			fmt.Fprintln(w)
			showSimulatedLinks(w, simulated)
		}
	})
}

func printLinks(c *cli.Env, links []wan.Link) error {
	return c.Print(cli.NewListing(links), func(w io.Writer) { showLinks(w, links, c.Now().Location()) })
}

func showLinks(w io.Writer, links []wan.Link, zone *time.Location) {
	g := cli.NewGrid("probed", "from", "to", "source", "min ms", "p50", "p95", "jitter", "loss", "throughput", "")
	g.RightAligned, g.NoTruncate = []int{4, 5, 6, 7, 8, 9}, true
	formatEndpoint := func(location string, node uint32) string {
		if node == 0 {
			return location
		}
		return fmt.Sprintf("%s (%d)", location, node)
	}
	for _, l := range links {
		latencies, rate := []any{"-", "-", "-", "-"}, "-"
		if l.Loss < 1 {
			latencies = []any{formatMillis(l.Min), formatMillis(l.P50), formatMillis(l.P95), formatMillis(l.Jitter)}
		}
		if l.Loss < 1 && l.Throughput > 0 {
			rate = fmt.Sprintf("%.2f Mbit/s", l.Throughput*8/1e6)
		}
		probed := l.Probed.In(zone).Format("Jan _2 15:04:05")
		from, to := formatEndpoint(l.From, l.FromNode), formatEndpoint(l.To, l.ToNode)
		loss := fmt.Sprintf("%.0f %%", 100*l.Loss)
		g.Add(slices.Concat([]any{probed, from, to, l.Source}, latencies, []any{loss, rate, l.Error})...)
	}
	g.Render(w)
}
