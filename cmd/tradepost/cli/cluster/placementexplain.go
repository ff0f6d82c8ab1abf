package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

func placementExplain(c *cli.Env) *cobra.Command {
	var p planFlags
	cmd := &cobra.Command{
		Use:   "explain FILE SITE",
		Short: "Explain why a site is or is not in the plan",
		Long: `Explain why the plan for FILE includes or excludes SITE, and what change in hosting cost
or demand would reverse that.`,
		Example: `  tradepost plan explain fleet.yaml lagos`,
		Args:    cli.WantArgs("FILE", "SITE"),
	}
	p.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		spec, matrix, err := readSpec(cmd.Context(), c, args[0], p)
		if err != nil {
			return err
		}
		site := slices.IndexFunc(spec.Sites, func(s planner.Site) bool { return wan.Key(s.Name) == wan.Key(args[1]) })
		if site < 0 {
			return cli.UsageError(args[1], "site is not defined in %s", args[0])
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.timeLimit)
		defer cancel()
		reason, err := planner.Explain(ctx, spec, matrix, site)
		if err := planningError(cmd.Context(), args[0], err); err != nil {
			return err
		}
		return c.Print(cli.NewDetail(reason), func(w io.Writer) { showSiteExplanation(w, reason, spec.Currency) })
	}
	return cmd
}

func showSiteExplanation(w io.Writer, reason planner.Reason, currency string) {
	isOrIsNot, servesVerb, withOrWithout, direction, effect := "is not", "would serve", "With", "below", "add it to the plan"
	if reason.Selected {
		isOrIsNot, servesVerb, withOrWithout, direction, effect = "is", "serves", "Without", "above", "remove it from the plan"
	}
	fmt.Fprintf(w, "%s %s in the plan.\n", reason.Site, isOrIsNot)
	if reason.Master {
		fmt.Fprintln(w, "It has a master.")
	}
	if len(reason.Serves) > 0 {
		fmt.Fprintf(w, "It %s %s.\n", servesVerb, strings.Join(reason.Serves, ", "))
	}
	if reason.Margin == nil {
		fmt.Fprintf(w, "%s it: %s.\n", withOrWithout, reason.Infeasible)
	} else {
		fmt.Fprintf(w, "%s it, the monthly cost of the best plan changes by %+.2f %s, including latency cost. Sites: %s.\n",
			withOrWithout, *reason.Margin, currency, strings.Join(reason.AlternativeSites, ", "))
	}
	switch {
	case reason.Pinned:
		fmt.Fprintln(w, `It is pinned by "must" or "unreliable" in the spec, so hosting cost and demand have no effect.`)
	case reason.BreakEvenRent != nil:
		fmt.Fprintf(w, "A hosting cost %s %.2f (currently %.2f) would %s.\n", direction, *reason.BreakEvenRent, reason.Rent, effect)
	case reason.Margin != nil && !reason.Unfinished:
		fmt.Fprintf(w, "No hosting cost was found that would %s.\n", effect)
	}
	if reason.DemandFactor > 0 {
		fmt.Fprintf(w, "%.2f times the demand from those clients would %s.\n", reason.DemandFactor, effect)
	}
	if reason.Gap > 0 {
		fmt.Fprintf(w, "These plans are within %.2f %% of optimal.\n", 100*reason.Gap)
	}
	if reason.Unfinished {
		fmt.Fprintln(w, "The search timed out before it was complete. Increase --time-limit.")
	}
}
