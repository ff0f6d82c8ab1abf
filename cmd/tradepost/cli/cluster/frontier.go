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
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
)

// A frontierText is one row of the frontier: the best plan for a given number of sites.
type frontierText struct {
	Extra    int               `json:"extra"` // number of sites in addition to the current ones
	Sites    []string          `json:"sites"`
	Cost     float64           `json:"cost"` // per month
	Value    float64           `json:"value"`
	Gap      float64           `json:"gap"`
	Roles    []planfile.Served `json:"roles"`
	Gained   float64           `json:"gained_ms"`   // reduction in the chosen role's mean latency from the previous row
	Marginal *float64          `json:"ms_per_unit"` // Gained per unit of additional monthly cost; null if the cost does not increase
}

func placementFrontier(c *cli.Env) *cobra.Command {
	var p planning
	var extra int
	var anew bool
	var roleName string
	cmd := &cobra.Command{
		Use:   "frontier FILE",
		Short: "Compare the cost and latency of adding more sites",
		Long: `Show the best plan for the current sites plus 0, 1, 2 or more extra sites. Each row
shows the monthly cost, the latency, and the milliseconds that the last site saves per
unit of currency. Site counts that would exceed the budget or a hard limit are omitted.`,
		Example: "  tradepost plan frontier fleet.yaml --extra 8\n  tradepost plan frontier fleet.yaml --rtt cluster --demand cluster --role platform",
		Args:    cli.Want("FILE"),
	}
	p.flags(cmd.Flags())
	cmd.Flags().IntVar(&extra, "extra", 6, "maximum number of extra sites")
	cmd.Flags().BoolVar(&anew, "from-scratch", false, "ignore the current sites")
	cmd.Flags().StringVar(&roleName, "role", "", "role to show latency for (default: the role with the most requests)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if extra < 0 {
			return cli.Usage("--extra", "invalid value %d: must be 0 or greater", extra)
		}
		wish, matrix, err := readWish(cmd.Context(), c, args[0], p)
		if err != nil {
			return err
		}
		standing := 0
		if !anew {
			standing = wish.Keep()
		}
		problem, err := wish.Problem(matrix)
		if err != nil {
			return cli.Usage(args[0], "%v", err)
		}
		name := cmp.Or(roleName, busiestRole(wish))
		role := slices.IndexFunc(wish.Roles, func(r planfile.Role) bool { return r.Name == name })
		if role < 0 && roleName != "" {
			return cli.Usage("--role", "%s does not define role %q", args[0], roleName)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.limit)
		defer cancel()
		plans, undecided, err := placement.Frontier(ctx, problem, standing+extra)
		if err := planningError(cmd.Context(), args[0], err); err != nil {
			return err
		}
		for _, n := range undecided {
			c.Note("The search for %s timed out, so its row is missing. Increase --limit.", cli.Count(n-standing, "extra site"))
		}
		lines := frontierLines(wish, plans, standing, role)
		return c.Print(cli.List(lines), func(w io.Writer) { showFrontier(w, lines, role, wish.Currency) })
	}
	return cmd
}

func busiestRole(wish *planfile.Wish) (name string) {
	most := 0.0
	for _, r := range wish.Roles {
		sum := 0.0
		for _, c := range wish.Clients {
			sum += c.Demand[r.Name]
		}
		if name == "" || sum > most {
			name, most = r.Name, sum
		}
	}
	return name
}

func frontierLines(wish *planfile.Wish, plans []*placement.Plan, standing, role int) (lines []frontierText) {
	for i, plan := range plans {
		line := frontierText{Sites: wish.Chosen(plan), Cost: plan.Cost, Value: plan.Value, Gap: plan.Gap(), Roles: wish.Served(plan)}
		line.Extra = len(line.Sites) - standing
		if i > 0 {
			line.Gained = lines[i-1].Roles[role].Mean.After - line.Roles[role].Mean.After
			if more := line.Cost - lines[i-1].Cost; more > 0 {
				line.Marginal = new(line.Gained / more)
			}
		}
		lines = append(lines, line)
	}
	return lines
}

func showFrontier(w io.Writer, lines []frontierText, role int, currency string) {
	g := cli.Columns("extra", "cost/month", "mean", "p50", "p95", "in slo", "ms/"+cli.Cell(cmp.Or(currency, "unit")), "gap", "sites")
	g.Right, g.Whole = []int{0, 1, 2, 3, 4, 5, 6, 7}, true
	for i, l := range lines {
		r, marginal, sites := l.Roles[role], "", l.Sites
		if l.Marginal != nil {
			marginal = fmt.Sprintf("%.3f", *l.Marginal)
		}
		if i > 0 {
			sites = append(marked("+", l.Sites, lines[i-1].Sites), marked("-", lines[i-1].Sites, l.Sites)...)
		}
		g.Add(l.Extra, fmt.Sprintf("%.0f", l.Cost), r.Mean.Text("%.1f ms"), r.P50.Text("%.1f ms"), r.P95.Text("%.1f ms"), r.Within.Text("%.0f %%"),
			marginal, fmt.Sprintf("%.3g %%", 100*l.Gap), strings.Join(sites, ", "))
	}
	g.Render(w)
	fmt.Fprintf(w, "\nLatency is the round-trip time for role %s, weighted by requests.\n", cli.Cell(lines[0].Roles[role].Name))
}

// prefixMissing returns the names that are not in others, each prefixed with mark.
func marked(mark string, names, others []string) (out []string) {
	for _, name := range names {
		if !slices.Contains(others, name) {
			out = append(out, mark+name)
		}
	}
	return out
}
