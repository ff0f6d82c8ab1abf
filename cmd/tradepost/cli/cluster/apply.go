package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
)

// rolloutFlags are those of the commands that begin a rollout.
type rolloutFlags struct {
	api.RolloutOptions
	detach  bool
	bundles string
}

func (r *rolloutFlags) register(f *pflag.FlagSet) {
	f.DurationVar(&r.Hold, "hold", api.DefaultHold, "how long the nodes are watched with 10, 50 and 100 % of the clients")
	f.BoolVar(&r.DryRun, "dry-run", false, "check everything and show the steps, but begin nothing")
	f.BoolVar(&r.detach, "detach", false, "return at once; the masters go on")
	f.StringVar(&r.bundles, "bundles", ".", "directory for the bundles of new sites")
}

func applyCommand(c *cli.Env) *cobra.Command {
	var flags rolloutFlags
	cmd := &cobra.Command{
		Use: "apply [PLAN]", Short: "Carry out a plan on the running cluster",
		Long: `Have the masters carry out a plan: add nodes, warm them, verify their digests, shift
10, 50 and 100 % of the clients, drain what goes, and remove it. For each new site a
bundle is written, with its join string, its settings and what starts the node.

A plan that was edited, or that the cluster has moved away from, is refused. A dead
master, a full disk or a cut site pauses the rollout until that is over. It goes on
without this terminal, and under another leader. Without PLAN, or with the same one,
the command follows the rollout that is under way. Ask a master.`,
		Example: `  tradepost plan fleet.yaml --save plan.json
  tradepost apply plan.json
  tradepost placement verify`,
		Args: cli.Want("[PLAN]"),
	}
	flags.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		switch {
		case err != nil:
			return err
		case len(args) == 1:
			return apply(cmd.Context(), c, api, args[0], flags)
		case flags.DryRun:
			return cli.Usage("PLAN", "--dry-run needs one")
		}
		return followRollout(cmd.Context(), c, api, flags)
	}
	return cmd
}

func apply(ctx context.Context, c *cli.Env, cl *client.Client, name string, flags rolloutFlags) error {
	plan, err := readPlan(c, name)
	if err != nil {
		return err
	}
	if err := rollout.Intact(plan); err != nil {
		return err
	}
	now, err := cl.ApplyPlan(ctx, plan, api.RolloutOptions{Hold: flags.Hold, DryRun: true})
	if err != nil {
		return err
	}
	if now.Digest == plan.Digest && !flags.DryRun {
		return followRollout(ctx, c, cl, flags)
	}
	return beginRollout(ctx, c, cl, plan, flags, func() error {
		_, err := cl.ApplyPlan(ctx, plan, flags.RolloutOptions)
		return err
	})
}

// beginRollout shows a plan that the masters would take, asks, has it begun, and follows it.
func beginRollout(ctx context.Context, c *cli.Env, api *client.Client, plan *planfile.Plan, flags rolloutFlags, begin func() error) error {
	if flags.DryRun {
		c.Note("No step breaks quorum, survival or residency. Nothing was begun.")
		return c.Print(cli.List(plan.Steps), func(w io.Writer) { showSteps(w, plan.Steps) })
	}
	for _, note := range plan.Move.Notes {
		c.Note("%s", note)
	}
	if plan.Changes && !c.Yes {
		showSteps(c.Stderr, plan.Steps)
		if err := c.Confirm("change the fleet by these steps"); err != nil {
			return err
		}
	}
	if err := begin(); err != nil {
		return err
	}
	return followRollout(ctx, c, api, flags)
}

func placementRollback(c *cli.Env) *cobra.Command {
	var flags rolloutFlags
	cmd := &cobra.Command{
		Use: "rollback", Short: "Go back to where the last rollout began",
		Long: `End the last rollout where it is, finished or not, and go back to the fleet before it,
by the same safe steps. A node that was removed has to join anew, and gets a bundle.`,
		Args: cli.Want(),
	}
	flags.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		plan, err := cl.RollBack(cmd.Context(), api.RolloutOptions{Hold: flags.Hold, DryRun: true})
		if err != nil {
			return err
		}
		return beginRollout(cmd.Context(), c, cl, plan, flags, func() error {
			_, err := cl.RollBack(cmd.Context(), flags.RolloutOptions)
			return err
		})
	}
	return cmd
}

func placementAbort(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "abort", Short: "End a rollout where it is, so that another plan can be applied",
		Long: `End the rollout that is under way. The fleet stays as the last step has left it, which
is safe; the next plan begins there, and rollback still leads back.`,
		Args: cli.Want(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := c.Confirm("end the rollout where it is"); err != nil {
				return err
			}
			if err := api.AbortRollout(cmd.Context()); err != nil {
				return err
			}
			p, err := api.Placement(cmd.Context(), crm.Demand{})
			if err != nil {
				return err
			}
			return printProgress(c, p.Progress)
		},
	}
}

func printProgress(c *cli.Env, p api.Progress) error {
	return c.Print(cli.One(p), func(w io.Writer) { showProgress(w, p) })
}

func showProgress(w io.Writer, p api.Progress) {
	fmt.Fprintf(w, "Rollout %d is %s: %d of %d steps.\n", p.Serial, p.State, p.Done, p.Steps)
}

// adoptFleet has the wish begin at the running cluster, as --fleet says.
func adoptFleet(ctx context.Context, c *cli.Env, wish *planfile.Wish, name, source string) error {
	if !slices.Contains([]string{"auto", "cluster", "file"}, source) {
		return cli.Usage("--fleet", "%q is not auto, cluster or file", source)
	}
	if source == "file" || source == "auto" && len(wish.Now().Sites) > 0 {
		return nil
	}
	api, err := c.Client()
	if err != nil || source == "auto" && api.Token == "" {
		return err
	}
	fleet, err := api.FleetToPlan(ctx)
	if err != nil {
		c.Note("What stands now was asked of the cluster; --fleet file plans without it.")
		return err
	}
	if err := wish.Adopt(fleet); err != nil {
		return cli.Usage(name, "%v", err)
	}
	return nil
}
