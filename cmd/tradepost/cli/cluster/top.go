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
	view := liveView{orders: []string{"health", "site", "requests", "lag", "pending", "rtt"}}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show a live view of all nodes",
		Long: `Show a live view of all nodes as seen by the node at --addr, with unhealthy nodes first.
Run this command against a master, because masters track every node.

RTT and LAST SEEN are measured by the node at --addr. The columns after LAST REPORT come
from each node's last health report. Masters report every 10 seconds, and an idle
replica every 10 minutes. For details on one node, use "tradepost node top".

Keys: ` + liveKeys,
		Example: "  tradepost operator top\n  tradepost operator top --once --sort lag",
		Args:    cli.Want(),
	}
	view.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		var before fleetFrame
		return showLive(cmd.Context(), c, view, func(ctx context.Context) (_ frame, err error) {
			f := fleetFrame{At: c.Now()}
			if err := cl.Status(ctx, &f.Status); err != nil {
				return nil, err
			}
			if f.Nodes, err = cl.Nodes(ctx); err != nil {
				return nil, err
			}
			f.Nodes = slices.DeleteFunc(f.Nodes, func(n api.NodeText) bool { return n.Status == "removed" })
			if !before.At.IsZero() && f.At.After(before.At) && f.Status.Head >= before.Status.Head {
				f.Decisions = new(float64(f.Status.Head-before.Status.Head) / f.At.Sub(before.At).Seconds())
			}
			before = f
			return f, nil
		})
	}
	return cmd
}

// A fleetFrame is the state of all nodes at one point in time.
type fleetFrame struct {
	At        time.Time      `json:"at"`
	Status    api.Status     `json:"status"`               // of the node at --addr
	Decisions *float64       `json:"decisions_per_second"` // since the previous frame; null if unknown
	Nodes     []api.NodeText `json:"nodes"`
}

func (f fleetFrame) draw(order string) (head []string, table *cli.Grid, alarming []bool) {
	table = cli.Columns("node", "site", "city", "role", "state", "rtt ms", "last seen", "last report", "req/s", "lag", "pending", "records", "disk free", "version")
	table.Right = []int{0, 5, 6, 7, 8, 9, 10, 11, 12}
	troubled, unsent, requests := 0, 0, 0.0
	for _, n := range f.sorted(order) {
		troubles := f.troubles(n)
		troubled, unsent, requests = troubled+min(1, len(troubles)), unsent+vitalsOf(n).Unsent, requests+vitalsOf(n).Requests
		table.Add(f.row(n, troubles)...)
		alarming = append(alarming, len(troubles) > 0)
	}
	decisions := "-"
	if f.Decisions != nil {
		decisions = fmt.Sprintf("%.1f", *f.Decisions)
	}
	return []string{
		fmt.Sprintf("%s   seen from node %d at %s   %s", f.At.Format(time.TimeOnly), f.Status.Node, f.Status.Site, f.lead()),
		fmt.Sprintf("%s, %d unhealthy   rev %d, %s decisions/s   %.1f requests/s   %s pending", cli.Count(len(f.Nodes), "node"), troubled, f.Status.Head, decisions, requests, cli.Count(unsent, "edit")),
	}, table, alarming
}

func (f fleetFrame) lead() string {
	switch s := f.Status; {
	case s.MasterStatus != nil && s.Leader == 0:
		return "NO LEADER"
	case s.MasterStatus != nil:
		return fmt.Sprintf("leader: node %d", s.Leader)
	case s.ReplicaStatus != nil && s.Connected:
		return "connected to " + s.Master
	}
	return "OFFLINE: showing last known state"
}

func vitalsOf(n api.NodeText) *api.Vitals { return cmp.Or(n.Vitals, &api.Vitals{}) }

func (f fleetFrame) sorted(order string) []api.NodeText {
	weight := func(n api.NodeText) float64 {
		v := vitalsOf(n)
		return map[string]float64{"health": float64(len(f.troubles(n))), "requests": v.Requests, "lag": v.LagSeconds, "pending": float64(v.Unsent), "rtt": n.RTTMillis}[order]
	}
	return slices.SortedStableFunc(slices.Values(f.Nodes), func(a, b api.NodeText) int {
		if order == "site" {
			return cmp.Compare(a.Site, b.Site)
		}
		return cmp.Compare(weight(b), weight(a))
	})
}

func (f fleetFrame) row(n api.NodeText, troubles []string) []any {
	role, rtt := n.Role, "-"
	if m := f.Status.MasterStatus; m != nil && m.Leader == n.Node || m == nil && vitalsOf(n).Leads {
		role = "leader"
	}
	if n.RTTMillis > 0 {
		rtt = millisText(n.RTTMillis)
	}
	if n.Self {
		n.HeardSeconds = new(0.0)
	}
	row := []any{n.Node, n.Site, n.City, role, cmp.Or(strings.Join(troubles, ", "), standing(n)), rtt, wholeSeconds(n.HeardSeconds), wholeSeconds(n.ToldSeconds)}
	if v := n.Vitals; v != nil {
		return append(row, fmt.Sprintf("%.1f", v.Requests), ago(v.LagSeconds), v.Unsent, v.Records, cli.Size(v.DiskFree), v.Version)
	}
	return append(row, "-", "-", "-", "-", "-", "-")
}

func wholeSeconds(seconds *float64) string {
	if seconds == nil {
		return "-"
	}
	return ago(math.Round(*seconds))
}

// problems lists a node's health problems. A master has contact with every node every few seconds, so it
// can flag a node as unreachable before its health report is overdue.
func (f fleetFrame) troubles(n api.NodeText) (out []string) {
	note := func(is bool, what string) {
		if is {
			out = append(out, what)
		}
	}
	note(n.Silent || f.Status.MasterStatus != nil && !n.Self && (n.HeardSeconds == nil || *n.HeardSeconds > 90), "unreachable")
	note(len(out) > 0 && n.State == "alive", "gossip only")
	note(n.State != "" && n.State != "alive", n.State)
	note(n.Frozen != "", "frozen")
	if v := n.Vitals; v != nil {
		note(v.NotReady != "", "not ready")
		note(n.Role == "replica" && !v.Connected, "offline")
		note(v.Differs, "digest mismatch")
		note(v.LagSeconds > 30, "lagging")
		note(v.Lease != "" && v.Lease != "open", v.Lease)
		note(v.DiskFree < v.DiskUsed/4, "disk low")
		note(!v.CertificateEnds.IsZero() && v.CertificateEnds.Sub(f.At) < 7*24*time.Hour, "certificate expiring")
	}
	return out
}
