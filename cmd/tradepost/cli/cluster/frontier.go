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

// A frontierText is a line of the frontier.
type frontierText struct {
	Extra    int               `json:"extra"` // sites beside those that stand now
	Sites    []string          `json:"sites"`
	Cost     float64           `json:"cost"` // a month
	Value    float64           `json:"value"`
	Gap      float64           `json:"gap"`
	Roles    []planfile.Served `json:"roles"`
	Gained   float64           `json:"gained_ms"`   // of the chosen role's mean wait, against the line before
	Marginal *float64          `json:"ms_per_unit"` // that, for each unit of the currency that it costs more a month; null: it costs no more
}

func placementFrontier(c *cli.Env) *cobra.Command {
	var p planning
	var extra int
	var anew bool
	var roleName string
	cmd := &cobra.Command{
		Use: "frontier FILE", Short: "Show what each further site costs and gains",
		Long: `Show the best plan with the sites that stand now and 0, 1, 2 … more: what it costs, how
long people wait, and how many milliseconds the last site gained for each unit of money.
A number of sites with which the budget or a hard limit cannot be kept has no line.`,
		Example: "  tradepost placement frontier fleet.yaml --extra 8\n  tradepost placement frontier fleet.yaml --rtt cluster --demand cluster --role platform", Args: cli.Want("FILE"),
	}
	p.flags(cmd.Flags())
	cmd.Flags().IntVar(&extra, "extra", 6, "further sites at most")
	cmd.Flags().BoolVar(&anew, "anew", false, "begin without the sites that stand now")
	cmd.Flags().StringVar(&roleName, "role", "", "whose waiting is shown (default: the role with most requests)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if extra < 0 {
			return cli.Usage("--extra", "%d is not 0 or more", extra)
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
			return cli.Usage("--role", "%s names no role %q", args[0], roleName)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.limit)
		defer cancel()
		plans, undecided, err := placement.Frontier(ctx, problem, standing+extra)
		if err := planningError(cmd.Context(), args[0], err); err != nil {
			return err
		}
		for _, n := range undecided {
			c.Note("the line for %s is missing because time ran out; --limit gives it more", cli.Count(n-standing, "extra site"))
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
	g := cli.Columns("extra", "a month", "mean", "p50", "p95", "in slo", "ms/"+cli.Cell(cmp.Or(currency, "unit")), "gap", "sites")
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
	fmt.Fprintf(w, "\nRound trips of the role %s, weighed by requests.\n", cli.Cell(lines[0].Roles[role].Name))
}

// marked returns the names that are not among others, each behind the mark.
func marked(mark string, names, others []string) (out []string) {
	for _, name := range names {
		if !slices.Contains(others, name) {
			out = append(out, mark+name)
		}
	}
	return out
}
