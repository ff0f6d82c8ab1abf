package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
)

func placementCommand(c *cli.Env) *cobra.Command {
	cmd := placementPlan(c)
	cmd.AddCommand(placementShow(c), placementFrontier(c), placementExplain(c), placementDiff(c),
		placementVerify(c), placementRollback(c), placementAbort(c), placementHistory(c))
	return cmd
}

func placementPlan(c *cli.Env) *cobra.Command {
	var p planFlags
	var to string
	cmd := &cobra.Command{
		Use:   "plan FILE",
		Short: "Compute the best placement of nodes",
		Long: `Compute where to run nodes and their services (application for the web app, platform for
the API) to minimize the combined cost of hosting and latency. FILE is a placement spec
that lists client locations, candidate sites, costs and constraints; see
docs/operations/placement.md for an example. If the plan is not proven optimal, the output
shows the optimality gap: how much better the best plan could be.`,
		Example: `  tradepost plan fleet.yaml
  tradepost plan fleet.yaml --rtt cluster --demand cluster --save plan.json`,
		Annotations: map[string]string{cli.RunnableGroupAnnotation: ""},
		Args:        cli.WantArgs("FILE"),
	}
	p.register(cmd.Flags())
	cmd.Flags().StringVar(&to, "save", "", "file to save the plan to")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		spec, matrix, err := readSpec(cmd.Context(), c, args[0], p)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.timeLimit)
		defer cancel()
		plan, err := planfile.Make(ctx, spec, matrix, c.Now())
		if err != nil {
			return planningError(cmd.Context(), args[0], err)
		}
		if to != "" {
			if err := savePlan(c, to, plan); err != nil {
				return err
			}
		}
		return c.Print(cli.NewDetail(plan), func(w io.Writer) {
			showPlan(w, plan)
			fmt.Fprintf(w, "\n%s", spec.Map(plan, matrix))
		})
	}
	return cmd
}

func savePlan(c *cli.Env, name string, plan *planfile.Plan) error {
	text, err := json.MarshalIndent(plan, "", "  ")
	if err != nil {
		return err
	}
	f, err := c.Create(name)
	if err != nil {
		return cli.LocalError("write", name, err)
	}
	_, err = f.Write(append(text, '\n'))
	if err = errors.Join(err, f.Close()); err != nil {
		return cli.LocalError("write", name, err)
	}
	return nil
}

func placementShow(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "show PLAN",
		Short:   "Show a saved plan",
		Example: `  tradepost plan show plan.json`,
		Args:    cli.WantArgs("PLAN"),
		RunE: func(_ *cobra.Command, args []string) error {
			plan, err := readPlanToShow(c, args[0])
			if err != nil {
				return err
			}
			return c.Print(cli.NewDetail(plan), func(w io.Writer) { showPlan(w, plan) })
		},
	}
}

// readPlanToShow is like readPlan, but prints a warning if the plan was edited.
func readPlanToShow(c *cli.Env, name string) (*planfile.Plan, error) {
	plan, err := readPlan(c, name)
	if err != nil {
		return nil, err
	}
	if edited := plan.EditedMembers(); len(edited) > 0 {
		c.Note("%s was changed after it was created, in: %s. Its figures may be wrong, and apply will reject it.", name, cli.Sanitize(strings.Join(edited, ", ")))
	}
	return plan, nil
}

func readPlan(c *cli.Env, name string) (*planfile.Plan, error) {
	b, err := cli.ReadInput(c, name, 64<<20)
	if err != nil {
		return nil, err
	}
	plan, err := planfile.Load(bytes.NewReader(b))
	if err != nil {
		return nil, cli.UsageError(name, "%v", err)
	}
	return plan, nil
}

func placementDiff(c *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "diff PLAN PLAN",
		Short:   "Show the steps from one saved plan to another",
		Example: `  tradepost plan diff current.json proposed.json`,
		Args:    cli.WantArgs("PLAN", "PLAN"),
		RunE: func(_ *cobra.Command, args []string) error {
			from, err := readPlanToShow(c, args[0])
			if err != nil {
				return err
			}
			to, err := readPlanToShow(c, args[1])
			if err != nil {
				return err
			}
			steps := placement.Steps(from.Fleet(), to.Fleet())
			return c.Print(cli.NewListing(steps), func(w io.Writer) { showSteps(w, steps) })
		},
	}
}
