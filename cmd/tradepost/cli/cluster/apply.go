package cluster

import (
	"cmp"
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
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
)

// rolloutFlags are the flags of the commands that start a rollout.
type rolloutFlags struct {
	api.RolloutOptions
	detach bool
}

func (r *rolloutFlags) register(f *pflag.FlagSet) {
	f.DurationVar(&r.Hold, "bake-time", api.DefaultShiftHold, "time to monitor the nodes at each traffic stage (10%, 50% and 100% of clients)")
	f.BoolVar(&r.DryRun, "dry-run", false, "validate the plan and show its steps without applying it")
	f.BoolVar(&r.detach, "detach", false, "start the rollout and exit without waiting")
	f.StringSliceVar(&r.OnlineOnly, "allow-online-only", nil, "sites that may lose the ability to save edits offline")
	f.StringSliceVar(&r.Masters, "allow-master", nil, "branches that may get a master, which holds all data and the CA key")
}

func applyCommand(c *cli.Env) *cobra.Command {
	var flags rolloutFlags
	cmd := &cobra.Command{
		Use:   "apply [PLAN]",
		Short: "Apply a placement plan to the cluster",
		Long: `Start a rollout of a saved placement plan. The masters add the new nodes, warm them up,
verify their data against the masters, shift 10%, 50% and 100% of the clients, then drain
and remove the old nodes. For each new node, the command prints the command to run on its
machine.

No site loses offline editing unless --allow-online-only names it, and no branch gets a
master unless --allow-master names it. --yes does not replace these flags.

A plan from a list of offices is matched to the cluster's nodes and sites by city. A plan
from a placement spec is rejected if it was edited or if the cluster has changed since.
The rollout pauses while a master is down, a disk is full or a site is offline. It
continues if you exit this command or the leader changes. Without PLAN, or with the plan
that is being applied, the command follows the current rollout.

Run this command against a master.`,
		Example: `  tradepost plan offices.csv --save plan.json
  tradepost apply plan.json
  tradepost plan status`,
		Args: cli.WantArgs("[PLAN]"),
	}
	flags.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		api, err := c.Client()
		switch {
		case err != nil:
			return err
		case len(args) == 1:
			return applyPlanFile(cmd.Context(), c, api, args[0], flags)
		case flags.DryRun:
			return cli.UsageError("PLAN", "required with --dry-run")
		}
		return followRollout(cmd.Context(), c, api, flags)
	}
	return cmd
}

func applyPlanFile(ctx context.Context, c *cli.Env, cl *client.Client, name string, flags rolloutFlags) error {
	saved, err := readPlan(c, name)
	plan := saved.plan
	if saved.offices != nil {
		plan, err = bindOfficePlan(ctx, c, cl, name, saved.offices, flags.OnlineOnly)
	}
	if err != nil {
		return err
	}
	if err := rollout.ValidatePlan(plan); err != nil {
		return err
	}
	current, err := cl.Placement().Apply(ctx, plan, api.RolloutOptions{Hold: flags.Hold, DryRun: true})
	if err != nil {
		return err
	}
	if current.Digest == plan.Digest && !flags.DryRun {
		return followRollout(ctx, c, cl, flags)
	}
	return beginRollout(ctx, c, cl, plan, flags, func() error {
		_, err := cl.Placement().Apply(ctx, plan, flags.RolloutOptions)
		return err
	})
}

// beginRollout shows a validated plan, prompts for confirmation, calls begin to start the rollout, and
// prints its progress. In a dry run, it only prints the plan's steps.
func beginRollout(ctx context.Context, c *cli.Env, api *client.Client, plan *planfile.Plan, flags rolloutFlags, begin func() error) error {
	cluster, err := api.Placement().PlannerInput(ctx)
	if err != nil {
		return err
	}
	showOutcomes(c.Stderr, plan.Offices)
	for _, note := range plan.Move.Notes {
		c.Note("%s", note)
	}
	// The masters check this too, but only after the confirmation.
	refusal := rollout.CheckConsent(plan.Move, cluster, flags.Consent)
	if crm.CodeOf(refusal) == crm.CodeInvalid {
		return refusal
	}
	if flags.DryRun {
		c.Note("Dry run: all steps preserve quorum, fault tolerance and data residency. No changes were made.")
		if refusal != nil {
			c.Note("The rollout needs consent: %v", refusal)
		}
		return c.Print(cli.NewListing(plan.Steps), func(w io.Writer) { showSteps(w, plan.Steps) })
	}
	if refusal != nil {
		return refusal
	}
	if (plan.HasChanges || len(plan.Move.NewOffices) > 0) && !c.Yes {
		showSteps(c.Stderr, plan.Steps)
		if err := c.Confirm("apply these steps to the cluster"); err != nil {
			return err
		}
	}
	if err := begin(); err != nil {
		return err
	}
	if len(plan.Steps) == 0 {
		return printNoSteps(ctx, c, api, plan)
	}
	return followRollout(ctx, c, api, flags)
}

// printNoSteps prints the result of applying a plan that changes no node.
func printNoSteps(ctx context.Context, c *cli.Env, cl *client.Client, plan *planfile.Plan) error {
	p, err := cl.Placement().Status(ctx, crm.Consistency{})
	if err != nil {
		return err
	}
	if p.Reverses != 0 && plan.Move.Serial < p.Serial { // a rollback is always recorded
		return printRolloutProgress(c, p.RolloutProgress)
	}
	progress, result := p.RolloutProgress, fmt.Sprintf("The current placement is recorded as rollout %d.", p.Serial)
	if p.Digest != plan.Digest {
		progress, result = api.RolloutProgress{State: api.RolloutNone}, "No rollout was started."
	}
	return c.Print(cli.NewDetail(progress), func(w io.Writer) { fmt.Fprintln(w, "No node needs to change.", result) })
}

func placementRollback(c *cli.Env) *cobra.Command {
	var flags rolloutFlags
	cmd := &cobra.Command{
		Use:   "rollback",
		Short: "Roll back the last rollout",
		Long: `Stop the last rollout if it is still running, and return the cluster to its previous
placement with the same safety checks. A node that was removed must rejoin; the command
prints its join command. Removing a replica needs --allow-online-only, as for "apply".

The command acts only on the rollout that it shows. If another rollout starts before you
confirm, it fails and changes nothing.`,
		Example: `  tradepost plan rollback --dry-run
  tradepost plan rollback`,
		Args: cli.WantArgs(),
	}
	flags.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cl, err := c.Client()
		if err != nil {
			return err
		}
		latest, err := cl.Placement().Status(cmd.Context(), crm.Consistency{Level: crm.Leader})
		if err != nil {
			return err
		}
		if latest.Reverses != 0 && latest.State.Active() && !flags.DryRun {
			return followRollout(cmd.Context(), c, cl, flags)
		}
		serial := cmp.Or(latest.Reverses, latest.Serial)
		plan, err := cl.Placement().RollBack(cmd.Context(), serial, api.RolloutOptions{Hold: flags.Hold, DryRun: true})
		if err != nil {
			return err
		}
		c.Note("Rollback of rollout %d:", serial)
		return beginRollout(cmd.Context(), c, cl, plan, flags, func() error {
			_, err := cl.Placement().RollBack(cmd.Context(), serial, flags.RolloutOptions)
			return err
		})
	}
	return cmd
}

func placementAbort(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "abort",
		Short: "Abort the current rollout",
		Long: `Abort the current rollout so that another plan can be applied. The cluster stays in the
safe state that the last step produced, and the next plan starts from there. You can
still run "tradepost plan rollback".`,
		Example: `  tradepost plan abort`,
		Args:    cli.WantArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if err := c.Confirm("abort the current rollout"); err != nil {
				return err
			}
			if err := api.Placement().Abort(cmd.Context()); err != nil {
				return err
			}
			r, err := api.Placement().Verify(cmd.Context())
			if err != nil {
				c.Note("The rollout was aborted. Run `tradepost plan status` to see what it left unfinished.")
				return err
			}
			return c.Print(cli.NewDetail(r), func(w io.Writer) { showDrift(w, r) })
		},
	}
}

func printRolloutProgress(c *cli.Env, p api.RolloutProgress) error {
	return c.Print(cli.NewDetail(p), func(w io.Writer) { showRolloutProgress(w, p) })
}

func showRolloutProgress(w io.Writer, p api.RolloutProgress) {
	fmt.Fprintf(w, "Rollout %d is %s: %d of %d steps completed.\n", p.Serial, p.State, p.Done, p.Steps)
}

// loadCurrentPlacement copies the running cluster's placement into spec, depending on source, the value of
// --fleet: always for "cluster", never for "file", and for "auto" only if the spec has no current
// placement and the CLI has an API token. name is the spec's file name, for errors.
func loadCurrentPlacement(ctx context.Context, c *cli.Env, spec *planner.Spec, name, source string) error {
	if !slices.Contains([]string{"auto", "cluster", "file"}, source) {
		return cli.UsageError("--fleet", "invalid value %q: must be auto, cluster or file", source)
	}
	if source == "file" || source == "auto" && len(spec.CurrentFleet().Sites) > 0 {
		return nil
	}
	api, err := c.Client()
	if err != nil || source == "auto" && api.Token == "" {
		return err
	}
	fleet, err := api.Placement().PlannerInput(ctx)
	if err != nil {
		c.Note("Could not read the current placement from the cluster. Pass --fleet file to plan without it.")
		return err
	}
	if err := spec.Adopt(fleet); err != nil {
		return cli.UsageError(name, "%v", err)
	}
	return nil
}
