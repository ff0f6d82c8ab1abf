package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// quorumTimeout limits the wait for a leader that has just failed.
const quorumTimeout = 3 * time.Second

// A nodeListing is the output of "node list".
type nodeListing struct {
	cli.Listing[api.Node]
	Waiting []api.JoinTokenInfo `json:"waiting,omitempty"`
	Quorum  *api.AutopilotState `json:"quorum,omitempty"` // only for an admin, at a master that has a leader
}

func nodeList(c *cli.Env) *cobra.Command {
	var detailed bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the nodes in the cluster, with their health",
		Long: `List the nodes with their role, health, lag and URL. A master also shows how many more
voters can fail. The command works without a quorum.

A node is healthy, degraded (it has a problem, but its users can work) or unavailable.
It is unreachable if no master has heard from it for 25 seconds. A replica asks a master
for this. If it gets no answer, the health of the other nodes is unknown.`,
		Example: "  tradepost node list",
		Args:    cli.WantArgs(),
	}
	cli.AddDetailedExitCodeFlag(cmd, &detailed, "a node has a problem")
	cmd.RunE = cli.WithClient(c, func(ctx context.Context, cl *client.Client, _ []string) error {
		nodes, err := cl.Nodes().List(ctx)
		if err != nil {
			return err
		}
		waiting, err := waitingNodes(ctx, cl, nodes)
		if err != nil {
			c.Note("The nodes that are waiting to join are unknown: %v", err)
		}
		quorum, summary := fetchQuorum(ctx, cl, nodes)
		err = c.Print(nodeListing{cli.NewListing(nodes), waiting, quorum}, func(w io.Writer) {
			nodeGrid(nodes).Render(w)
			writeWaitingNodes(w, waiting)
			if summary != "" {
				fmt.Fprintf(w, "\nQuorum: %s\n", cli.Sanitize(summary))
			}
		})
		for _, note := range nodeNotes(nodes) {
			c.Note("%s", note)
		}
		unhealthy := slices.ContainsFunc(withoutRemoved(nodes), hasProblems) || quorum != nil && !quorum.Healthy
		return cmp.Or(err, cli.NeedsReviewIf(detailed && unhealthy))
	})
	return cmd
}

// fetchQuorum returns the leader's view of the voters, and a summary of it or of why there is none. A replica has neither.
func fetchQuorum(ctx context.Context, cl *client.Client, nodes []api.Node) (*api.AutopilotState, string) {
	i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Self && n.Role == "master" })
	if i < 0 {
		return nil, ""
	}
	if nodes[i].Health.Has(crm.CodeNoLeader) {
		return nil, "no cluster leader, so this list may be out of date. Start a majority of the voters. " +
			"If they are permanently lost, see `tradepost operator raft recover --help`."
	}
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	s, err := cl.Raft().Autopilot(ctx)
	if err != nil {
		return nil, "unknown: " + cli.ErrorCause(err)
	}
	return &s, formatQuorum(s)
}

func formatQuorum(s api.AutopilotState) string {
	voters, healthy := s.VotersWithout(0)
	text := fmt.Sprintf("%d of %s in sync, failure tolerance %d", healthy, cli.FormatCount(voters, "voter"), s.FailureTolerance)
	for _, x := range s.Servers {
		if !x.Healthy {
			text += fmt.Sprintf("; node %d %s", x.Node, x.LastError)
		}
	}
	return text
}

func hasProblems(n api.Node) bool { return len(n.Health.Problems) > 0 }

func reportOf(n api.Node) *api.NodeReport { return cmp.Or(n.Report, &api.NodeReport{}) }

// nodeGrid returns the node table, as seen by the node that served the request.
func nodeGrid(nodes []api.Node) *cli.Grid {
	g := cli.NewGrid("node", "site", "role", "health", "last seen", "sync", "lag", "rtt", "url")
	g.NoTruncate = true
	for _, n := range nodes {
		sync := formatSyncState(syncStateOf(n))
		g.Add(n.Node, n.Site, formatRole(n), nodeState(n), formatLastSeen(n), sync, formatLag(n), formatRTT(n), n.URL)
	}
	return g
}

func formatRole(n api.Node) string {
	switch {
	case n.Status == "removed", n.Role != "master" && n.Sync == "":
		return n.Role
	case n.Role != "master":
		return "replica, relay"
	case reportOf(n).IsLeader:
		return "master, leader"
	case n.Voter:
		return "master, voter"
	}
	return "master, nonvoter"
}

func formatLag(n api.Node) string {
	if n.LagSeconds == nil {
		return ""
	}
	return formatSeconds(*n.LagSeconds)
}

func formatRTT(n api.Node) string {
	rtt := cmp.Or(n.RTTMillis, reportOf(n).UpstreamRTTMillis)
	if rtt == 0 || n.Reachability != api.Reachable {
		return ""
	}
	return fmt.Sprintf("%.1f ms", rtt)
}

// nodeState describes a node's health, and the command that it has yet to complete.
func nodeState(n api.Node) string {
	if n.Status == "removed" {
		return n.Status
	}
	state, separator := string(n.Health.State), ": "
	for _, code := range n.Health.Codes() {
		state, separator = state+separator+string(code), ", "
	}
	switch {
	case n.ThawedAt != nil:
		state += " (thawed, waiting for a disk)"
	case n.Restart.Pending():
		state += " (restarting)"
	case n.Drain.Pending():
		state += " (still draining)"
	case n.Drain.Refusal != "":
		state += " (resumed locally)"
	}
	return state
}

// writeNodeStatus writes the output of "status NODE".
func writeNodeStatus(w io.Writer, n api.Node) {
	row := func(name, text string) {
		if text != "" {
			fmt.Fprintf(w, "%-12s %s\n", name, cli.Sanitize(text))
		}
	}
	row("node", fmt.Sprintf("%d (%s at %s)", n.Node, formatRole(n), n.Site))
	row("city", n.City)
	row("health", nodeState(n))
	for _, p := range n.Health.Problems {
		row("problem", p.Summary())
		row("fix", p.Remedy)
	}
	if n.FrozenSince != nil {
		row("frozen since", timeCell(*n.FrozenSince))
	}
	row("last seen", formatLastSeen(n))
	if n.SyncStatus != nil {
		row("sync", formatSync(*n.SyncStatus))
	}
	row("lag", formatLag(n))
	row("rtt", formatRTT(n))
	row("gossip", n.State)
	row("url", cmp.Or(n.URL, "none (receives no clients)"))
	row("sync address", n.Sync)
	row("raft address", n.Raft)
	for _, role := range discovery.Roles {
		row(string(role), n.Services[role].String())
	}
	row("drain", formatCommandProgress(n.Drain))
	row("restart", formatCommandProgress(n.Restart))
	r := n.Report
	if r == nil {
		return
	}
	if !n.Self && n.LastReportSeconds != nil {
		fmt.Fprintf(w, "\nLast report (%s ago):\n", formatSeconds(*n.LastReportSeconds))
	}
	row("version", r.Version)
	row("waiting for", r.DrainBlockers)
	addResourceRows(r, row)
	if n.Role != "master" {
		row("connection", map[bool]string{true: "online, connected to " + r.Upstream, false: "offline " + r.LastError}[r.Connected])
		row("outbox", cli.FormatCount(r.Pending, "pending edit"))
		writeTraffic(w, r.Traffic)
	}
}

func addResourceRows(r *api.NodeReport, row func(name, text string)) {
	requests := fmt.Sprintf("%.1f per second", r.Requests)
	if r.Latency != (api.Latency{}) {
		requests += fmt.Sprintf(", p50 %.1f ms, p95 %.1f ms", r.Latency.MedianMillis, r.Latency.P95Millis)
	}
	row("requests", requests)
	disk := fmt.Sprintf("%s used, %s free", cli.FormatBytes(r.DiskUsed), cli.FormatBytes(r.DiskFree))
	if r.Records > 0 { // a node that cannot read its data reports no count
		disk = cli.FormatCount(r.Records, "record") + ", " + disk
	}
	row("disk", disk)
	if !r.CertificateExpiresAt.IsZero() {
		row("certificate", "valid until "+timeCell(r.CertificateExpiresAt))
	}
}
