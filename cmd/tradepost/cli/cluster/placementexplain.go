package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

func placementExplain(c *cli.Env) *cobra.Command {
	var p planning
	cmd := &cobra.Command{
		Use:   "explain FILE SITE",
		Short: "Explain why a site is or is not in the plan",
		Long: `Explain why the plan for FILE includes or excludes SITE, and what change in rent or
demand would reverse that.`,
		Example: `  tradepost plan explain fleet.yaml lagos`,
		Args:    cli.Want("FILE", "SITE"),
	}
	p.flags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		wish, matrix, err := readWish(cmd.Context(), c, args[0], p)
		if err != nil {
			return err
		}
		site := slices.IndexFunc(wish.Sites, func(s planfile.Site) bool { return wan.Key(s.Name) == wan.Key(args[1]) })
		if site < 0 {
			return cli.Usage(args[1], "site is not defined in %s", args[0])
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.limit)
		defer cancel()
		why, err := planfile.Explain(ctx, wish, matrix, site)
		if err := planningError(cmd.Context(), args[0], err); err != nil {
			return err
		}
		return c.Print(cli.One(why), func(w io.Writer) { showReason(w, why, wish.Currency) })
	}
	return cmd
}

func showReason(w io.Writer, why planfile.Reason, currency string) {
	is, serves, otherwise, beyond, turn := "is not", "would serve", "With", "below", "add it to the plan"
	if why.In {
		is, serves, otherwise, beyond, turn = "is", "serves", "Without", "above", "remove it from the plan"
	}
	fmt.Fprintf(w, "%s %s in the plan.\n", why.Site, is)
	if why.Master {
		fmt.Fprintln(w, "It has a master.")
	}
	if len(why.Serves) > 0 {
		fmt.Fprintf(w, "It %s %s.\n", serves, strings.Join(why.Serves, ", "))
	}
	if why.Margin == nil {
		fmt.Fprintf(w, "%s it: %s.\n", otherwise, why.Against)
	} else {
		fmt.Fprintf(w, "%s it, the monthly cost of the best plan changes by %+.2f %s, including latency cost. Sites: %s.\n", otherwise, *why.Margin, currency, strings.Join(why.Sites, ", "))
	}
	switch {
	case why.Pinned:
		fmt.Fprintln(w, "It is pinned by \"must\" in the spec, so rent and demand have no effect.")
	case why.TurningRent != nil:
		fmt.Fprintf(w, "A rent %s %.2f (currently %.2f) would %s.\n", beyond, *why.TurningRent, why.Rent, turn)
	case why.Margin != nil && !why.Unfinished:
		fmt.Fprintf(w, "No rent was found that would %s.\n", turn)
	}
	if why.Factor > 0 {
		fmt.Fprintf(w, "%.2f times the demand from those clients would %s.\n", why.Factor, turn)
	}
	if why.Gap > 0 {
		fmt.Fprintf(w, "These plans are within %.2f %% of optimal.\n", 100*why.Gap)
	}
	if why.Unfinished {
		fmt.Fprintln(w, "The search timed out before it was complete. Increase --limit.")
	}
}
