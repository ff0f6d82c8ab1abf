package cluster

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

func showPlan(w io.Writer, p *planfile.Plan) {
	sites := cli.NewGrid("site", "current", "planned", "raft", "cost/month", "requests/s")
	sites.RightAligned = []int{4, 5}
	for _, s := range p.Sites {
		current, planned := strings.Join(s.Now, ", "), strings.Join(s.Next, ", ")
		cost, requests := fmt.Sprintf("%.0f", s.Rent), fmt.Sprintf("%.1f", s.RequestsPerSecond)
		sites.Add(s.Name, current, planned, raftRole(p, s.Name), cost, requests)
	}
	sites.Render(w)
	fmt.Fprintln(w)
	showOutcomes(w, p.Offices)
	roles := cli.NewGrid("role", "mean latency", "p50", "p95", "in slo")
	for _, r := range p.Roles {
		roles.Add(r.Name, r.Mean.Text("%.1f ms"), r.P50.Text("%.1f ms"), r.P95.Text("%.1f ms"), r.Within.Text("%.0f %%"))
	}
	roles.Render(w)
	fmt.Fprintf(w, "\nMonthly cost: %s %s. ", p.Cost.Text("%.0f"), p.Currency)
	if p.Leader != "" && p.CommitMillis > 0 {
		fmt.Fprintf(w, "Commit latency: %.0f ms. ", p.CommitMillis)
	}
	if p.Gap == 0 {
		fmt.Fprintln(w, "Gap: 0 % (the role placement is optimal).")
	} else {
		fmt.Fprintf(w, "Gap: at most %.2f %% from optimal. Increase --time-limit to search longer.\n", 100*p.Gap)
	}
	age := "of unknown age"
	if p.Matrix.Age != nil {
		age = "up to " + formatSeconds(*p.Matrix.Age) + " old"
	}
	fmt.Fprintf(w, "Latency data: matrix %s, %s, %.0f %% estimated.\n", cli.Cell(p.Matrix.ID), age, 100*p.Matrix.Estimated)
	if p.MeasuredFraction < 1 {
		fmt.Fprintf(w, "%.0f %% of the links are unmeasured; no clients are routed over them.\n", 100*(1-p.MeasuredFraction))
	}
	if m := p.Move; m != nil {
		fmt.Fprintf(w, "Plan %.12s is for cluster %s at serial %d.\n", cli.Sanitize(p.Digest), cli.Sanitize(m.Cluster), m.Serial)
		for _, note := range m.Notes {
			fmt.Fprintln(w, cli.Sanitize(note))
		}
	}
	fmt.Fprintln(w)
	showSteps(w, p.Steps)
}

func showOutcomes(w io.Writer, offices []planfile.OfficeOutcome) {
	g := cli.NewGrid("office", "works offline", "holds")
	g.NoTruncate = true
	for _, o := range offices {
		name := cmp.Or(o.City, o.Site)
		if o.Site != "" && !planfile.SameCity(name, o.Site) {
			name += " (" + o.Site + ")"
		}
		g.Add(name, o.OfflineText(), o.DataText())
	}
	g.Render(w)
	fmt.Fprintf(w, "%s\n\n", planfile.OutcomeLegend)
}

func raftRole(p *planfile.Plan, site string) string {
	switch {
	case site == p.Leader:
		return "leader"
	case slices.Contains(p.Masters, site):
		return "master"
	}
	return ""
}

func showSteps(w io.Writer, steps []topology.Step) {
	if len(steps) == 0 {
		fmt.Fprintln(w, "No changes. The current placement matches the plan.")
	}
	n := 0
	for len(steps) > 0 {
		sameAction := 1
		for sameAction < len(steps) && steps[sameAction].Action == steps[0].Action && steps[0].Action != topology.Shift {
			sameAction++
		}
		names := make([]string, 0, sameAction)
		for _, s := range steps[:sameAction] {
			names = append(names, strings.TrimPrefix(s.String(), string(s.Action)+" "))
		}
		n++
		fmt.Fprintf(w, "%2d. %s %s\n", n, steps[0].Action, strings.Join(names, ", "))
		steps = steps[sameAction:]
	}
}
