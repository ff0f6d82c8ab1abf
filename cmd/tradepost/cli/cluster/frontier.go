package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/placement"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
)

// A frontierRow is one row of "plan frontier": the best plan for a given number of sites.
type frontierRow struct {
	ExtraSites          int                    `json:"extra"` // number of sites in addition to the current ones
	Sites               []string               `json:"sites"`
	Cost                float64                `json:"cost"` // per month
	Value               float64                `json:"value"`
	Gap                 float64                `json:"gap"`
	Roles               []planfile.RoleLatency `json:"roles"`
	LatencySaved        float64                `json:"gained_ms"`   // reduction in the chosen role's mean latency from the previous row, in milliseconds
	LatencySavedPerCost *float64               `json:"ms_per_unit"` // LatencySaved per unit of additional monthly cost; null if the cost does not increase
}

func placementFrontier(c *cli.Env) *cobra.Command {
	var p planFlags
	var extra int
	var fromScratch bool
	var roleName string
	cmd := &cobra.Command{
		Use:   "frontier FILE",
		Short: "Compare the cost and latency of adding more sites",
		Long: `Show the best plan for the current sites plus 0, 1, 2 or more extra sites. Each row shows
the monthly cost, the latency, and the milliseconds saved per unit of additional cost
compared with the previous row. Site counts that would exceed the budget or a
hard limit are omitted.`,
		Example: "  tradepost plan frontier fleet.yaml --extra 8\n  tradepost plan frontier fleet.yaml --rtt cluster --demand cluster --role platform",
		Args:    cli.WantArgs("FILE"),
	}
	p.register(cmd.Flags())
	cmd.Flags().IntVar(&extra, "extra", 6, "maximum number of extra sites")
	cmd.Flags().BoolVar(&fromScratch, "from-scratch", false, "ignore the current sites")
	cmd.Flags().StringVar(&roleName, "role", "", "role to show latency for (default: the role with the most requests)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if extra < 0 {
			return cli.UsageError("--extra", "invalid value %d: must be 0 or greater", extra)
		}
		spec, matrix, err := readSpec(cmd.Context(), c, args[0], p)
		if err != nil {
			return err
		}
		currentSiteCount := 0
		if !fromScratch {
			currentSiteCount = spec.PinCurrentRoles()
		}
		problem, err := spec.Problem(matrix)
		if err != nil {
			return cli.UsageError(args[0], "%v", err)
		}
		name := cmp.Or(roleName, busiestRole(spec))
		roleIndex := slices.IndexFunc(spec.Roles, func(r planner.Role) bool { return r.Name == name })
		if roleIndex < 0 && roleName != "" {
			return cli.UsageError("--role", "%s does not define role %q", args[0], roleName)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.timeLimit)
		defer cancel()
		plans, undecided, err := placement.Frontier(ctx, problem, currentSiteCount+extra)
		if err := planningError(cmd.Context(), args[0], err); err != nil {
			return err
		}
		for _, n := range undecided {
			c.Note("The search for %s timed out, so its row is missing. Increase --time-limit.", cli.FormatCount(n-currentSiteCount, "extra site"))
		}
		rows := frontierRows(spec, plans, currentSiteCount, roleIndex)
		return c.Print(cli.NewListing(rows), func(w io.Writer) { showFrontier(w, rows, roleIndex, spec.Currency) })
	}
	return cmd
}

func busiestRole(spec *planner.Spec) (name string) {
	maxDemand := 0.0
	for _, r := range spec.Roles {
		sum := 0.0
		for _, c := range spec.Clients {
			sum += c.Demand[r.Name]
		}
		if name == "" || sum > maxDemand {
			name, maxDemand = r.Name, sum
		}
	}
	return name
}

func frontierRows(spec *planner.Spec, plans []*placement.Plan, currentSiteCount, roleIndex int) (rows []frontierRow) {
	for i, plan := range plans {
		row := frontierRow{Sites: spec.SelectedSites(plan), Cost: plan.Cost, Value: plan.Value, Gap: plan.Gap(), Roles: spec.RoleLatency(plan)}
		row.ExtraSites = len(row.Sites) - currentSiteCount
		if i > 0 {
			row.LatencySaved = rows[i-1].Roles[roleIndex].Mean.After - row.Roles[roleIndex].Mean.After
			if extraCost := row.Cost - rows[i-1].Cost; extraCost > 0 {
				row.LatencySavedPerCost = new(row.LatencySaved / extraCost)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func showFrontier(w io.Writer, rows []frontierRow, roleIndex int, currency string) {
	g := cli.NewGrid("extra", "cost/month", "mean", "p50", "p95", "in slo", "ms/"+cli.Cell(cmp.Or(currency, "unit")), "gap", "sites")
	g.RightAligned, g.NoTruncate = []int{0, 1, 2, 3, 4, 5, 6, 7}, true
	for i, row := range rows {
		r, marginal, sites := row.Roles[roleIndex], "", row.Sites
		if row.LatencySavedPerCost != nil {
			marginal = fmt.Sprintf("%.3f", *row.LatencySavedPerCost)
		}
		if i > 0 {
			sites = append(differenceWithPrefix("+", row.Sites, rows[i-1].Sites), differenceWithPrefix("-", rows[i-1].Sites, row.Sites)...)
		}
		g.Add(row.ExtraSites, fmt.Sprintf("%.0f", row.Cost), r.Mean.Text("%.1f ms"), r.P50.Text("%.1f ms"), r.P95.Text("%.1f ms"), r.Within.Text("%.0f %%"),
			marginal, fmt.Sprintf("%.3g %%", 100*row.Gap), strings.Join(sites, ", "))
	}
	g.Render(w)
	fmt.Fprintf(w, "\nLatency is the round-trip time for role %s, weighted by requests.\n", cli.Cell(rows[0].Roles[roleIndex].Name))
}

// differenceWithPrefix returns the names that are not in others, each with prefix prepended.
func differenceWithPrefix(prefix string, names, others []string) (out []string) {
	for _, name := range names {
		if !slices.Contains(others, name) {
			out = append(out, prefix+name)
		}
	}
	return out
}
