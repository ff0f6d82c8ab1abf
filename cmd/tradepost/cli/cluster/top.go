package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func topCommand(c *cli.Env) *cobra.Command {
	view := liveView{sortOrders: []string{"health", "site", "requests", "lag", "pending", "rtt"}}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show a live view of all nodes",
		Long: `Show a live view of all nodes as seen by the node at --addr, with unhealthy nodes first.
A node is unreachable if no master has heard from it for 25 seconds. A replica that cannot
ask a master shows the other nodes as unknown.

RTT is measured by the node at --addr. The columns after LAST REPORT come from each node's
last health report. Masters report every 10 seconds, and an idle replica every 30 minutes.
For details on one node, see the Site dashboard in Grafana.

Keys: ` + liveKeyHelp,
		Example: "  tradepost operator top\n  tradepost operator top --once --sort lag",
		Args:    cli.WantArgs(),
	}
	view.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var previous fleetFrame
		return showLive(cmd.Context(), c, view, func(ctx context.Context) (f fleetFrame, err error) {
			f.At = c.Now()
			if err := cl.Diagnostics().Status(ctx, &f.Status); err != nil {
				return f, err
			}
			if f.Nodes, err = cl.Nodes().List(ctx); err != nil {
				return f, err
			}
			f.Nodes = withoutRemoved(f.Nodes)
			if !previous.At.IsZero() && f.At.After(previous.At) && f.Status.Revision >= previous.Status.Revision {
				f.DecisionsPerSecond = new(float64(f.Status.Revision-previous.Status.Revision) / f.At.Sub(previous.At).Seconds())
			}
			previous = f
			return f, nil
		})
	}
	return cmd
}

// A fleetFrame is the state of all nodes at one point in time.
type fleetFrame struct {
	At                 time.Time  `json:"at"`
	Status             api.Status `json:"status"`               // status of the node at --addr
	DecisionsPerSecond *float64   `json:"decisions_per_second"` // since the previous frame; null if unknown
	Nodes              []api.Node `json:"nodes"`
}

// draw returns the header lines, the sorted table, and for each row whether to highlight it.
func (f fleetFrame) draw(order string) (header []string, table *cli.Grid, highlight []bool) {
	table = cli.NewGrid("node", "site", "city", "role", "state", "rtt ms", "last seen", "last report",
		"req/s", "lag", "pending", "records", "disk free", "version")
	table.RightAligned = []int{0, 5, 6, 7, 8, 9, 10, 11, 12}
	unhealthy, pending, requests := 0, 0, 0.0
	for _, n := range f.sorted(order) {
		problems := f.problems(n)
		unhealthy, pending, requests = unhealthy+min(1, len(problems)), pending+healthOf(n).Pending, requests+healthOf(n).Requests
		table.Add(f.row(n, problems)...)
		highlight = append(highlight, len(problems) > 0)
	}
	summary := fmt.Sprintf("%s, %d unhealthy", cli.FormatCount(len(f.Nodes), "node"), unhealthy)
	if unknown := len(withReachability(f.Nodes, api.ReachabilityUnknown)); unknown > 0 {
		summary += fmt.Sprintf(", %d unknown", unknown)
	}
	decisions := "-"
	if f.DecisionsPerSecond != nil {
		decisions = fmt.Sprintf("%.1f", *f.DecisionsPerSecond)
	}
	return []string{
		fmt.Sprintf("%s   seen from node %d at %s   %s", f.At.Format(time.TimeOnly), f.Status.Node, f.Status.Site, f.leaderSummary()),
		fmt.Sprintf("%s   rev %d, %s decisions/s   %.1f requests/s   %s pending",
			summary, f.Status.Revision, decisions, requests, cli.FormatCount(pending, "edit")),
	}, table, highlight
}

func (f fleetFrame) leaderSummary() string {
	switch s := f.Status; {
	case s.MasterStatus != nil && s.Leader == 0:
		return "NO LEADER"
	case s.MasterStatus != nil:
		return fmt.Sprintf("leader: node %d", s.Leader)
	case s.ReplicaStatus != nil && s.Sync.State != api.SyncOffline:
		return "connected to " + s.Master
	}
	return "OFFLINE: showing last known state"
}

func healthOf(n api.Node) *api.NodeHealth { return cmp.Or(n.Health, &api.NodeHealth{}) }

func (f fleetFrame) sorted(order string) []api.Node {
	sortValue := func(n api.Node) float64 {
		health := healthOf(n)
		valueByOrder := map[string]float64{
			"health":   float64(len(f.problems(n))),
			"requests": health.Requests,
			"lag":      health.LagSeconds,
			"pending":  float64(health.Pending),
			"rtt":      n.RTTMillis,
		}
		return valueByOrder[order]
	}
	return slices.SortedStableFunc(slices.Values(f.Nodes), func(a, b api.Node) int {
		if order == "site" {
			return cmp.Compare(a.Site, b.Site)
		}
		return cmp.Compare(sortValue(b), sortValue(a))
	})
}

func (f fleetFrame) row(n api.Node, problems []string) []any {
	role, rtt := n.Role, "-"
	if m := f.Status.MasterStatus; m != nil && m.Leader == n.Node || m == nil && healthOf(n).IsLeader {
		role = "leader"
	}
	if n.RTTMillis > 0 {
		rtt = formatMillis(n.RTTMillis)
	}
	if n.Self {
		n.LastSeenSeconds = new(0.0)
	}
	state := cmp.Or(strings.Join(problems, ", "), nodeState(n))
	lastSeen, lastReport := formatRoundedSeconds(n.LastSeenSeconds), formatRoundedSeconds(n.LastReportSeconds)
	row := []any{n.Node, n.Site, n.City, role, state, rtt, lastSeen, lastReport}
	if health := n.Health; health != nil {
		requests, lag := fmt.Sprintf("%.1f", health.Requests), formatSeconds(health.LagSeconds)
		return append(row, requests, lag, health.Pending, health.Records, cli.FormatBytes(health.DiskFree), health.Version)
	}
	return append(row, "-", "-", "-", "-", "-", "-")
}

func formatRoundedSeconds(seconds *float64) string {
	if seconds == nil {
		return "-"
	}
	return formatSeconds(math.Round(*seconds))
}

// gossipDetectionTime is how long gossip may still report a dead node as alive.
const gossipDetectionTime = 90 * time.Second

// problems lists a node's health problems. It returns none if this node has no current information on it.
func (f fleetFrame) problems(n api.Node) (out []string) {
	addIf := func(condition bool, problem string) {
		if condition {
			out = append(out, problem)
		}
	}
	unreachable := n.Reachability == api.Unreachable
	addIf(unreachable, "unreachable")
	addIf(unreachable && n.State == "alive" && (n.LastSeenSeconds == nil || *n.LastSeenSeconds > gossipDetectionTime.Seconds()), "gossip only")
	addIf(unreachable && n.State != "" && n.State != "alive", n.State) // gossip is slower to notice that a node is back
	addIf(syncStateOf(n) == api.SyncStalled, "stalled")
	addIf(n.FrozenReason != "", "frozen")
	if health := n.Health; health != nil && n.Reachability == api.Reachable {
		addIf(health.NotReady != "", "not ready")
		addIf(syncStateOf(n) == api.SyncOffline, "offline")
		addIf(health.Diverged, "digest mismatch")
		addIf(health.LagSeconds > 30, "lagging")
		addIf(health.Lease != "" && health.Lease != "open", health.Lease)
		addIf(health.DiskFree < health.DiskUsed/4, "disk low")
		addIf(!health.CertificateExpiresAt.IsZero() && health.CertificateExpiresAt.Sub(f.At) < 7*24*time.Hour, "certificate expiring")
	}
	return out
}
