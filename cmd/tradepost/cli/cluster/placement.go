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

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
	"github.com/tradepost-crm/tradepost/fleet/topology"
)

func placementCommand(c *cli.Env) *cobra.Command {
	cmd := placementPlan(c)
	cmd.AddCommand(placementShow(c), placementFrontier(c), placementExplain(c), placementDiff(c),
		placementVerify(c), placementRollback(c), placementAbort(c), placementHistory(c))
	return cmd
}

func placementPlan(c *cli.Env) *cobra.Command {
	var p planFlags
	var offices officeFlags
	var to string
	cmd := &cobra.Command{
		Use:   "plan FILE",
		Short: "Compute the best placement of nodes",
		Long: `Compute where to run nodes, to minimize the combined cost of hosting and latency.

FILE is usually a list of offices: a .csv file with the columns city and people, and
optionally country and monthly cost. This needs no cluster. The command prints the cost
and latency for each number of nodes, a recommendation and all its assumptions, and writes
an HTML report with a map.

For control over services, data residency and latency limits, FILE can be a placement spec
in YAML; see docs/operations/placement.md. If the plan is not proven optimal, the output
shows the optimality gap: how much better the best plan could be.`,
		Example: `  tradepost plan offices.csv
  tradepost plan offices.csv --node-cost 60 --nodes 8 --save plan.json
  tradepost plan fleet.yaml --rtt cluster --demand cluster --save plan.json`,
		Annotations: map[string]string{cli.RunnableGroupAnnotation: ""},
		Args:        cli.WantArgs("FILE"),
	}
	p.register(cmd.Flags())
	offices.register(cmd.Flags())
	cmd.Flags().StringVar(&to, "save", "", "file to save the plan to")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if isOfficeList(args[0]) {
			if err := rejectFlags(cmd, specFlagNames, "a placement spec in YAML"); err != nil {
				return err
			}
			return planOffices(cmd.Context(), c, args[0], to, offices, p)
		}
		if err := rejectFlags(cmd, officeFlagNames, "a list of offices in a .csv file"); err != nil {
			return err
		}
		spec, matrix, err := readSpec(cmd.Context(), c, args[0], p)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.timeLimit)
		defer cancel()
		plan, err := planner.Make(ctx, spec, matrix, c.Now())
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

func savePlan(c *cli.Env, name string, plan any) error {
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
			saved, err := readPlanToShow(c, args[0])
			if err != nil {
				return err
			}
			if saved.offices != nil {
				return printOfficePlan(c, saved.offices)
			}
			return c.Print(cli.NewDetail(saved.plan), func(w io.Writer) { showPlan(w, saved.plan) })
		},
	}
}

// A savedPlan is the content of a plan file. Exactly one field is set.
type savedPlan struct {
	plan    *planfile.Plan   // from a placement spec
	offices *officeplan.Plan // from a list of offices
}

func (s savedPlan) fleet() topology.Fleet {
	if s.offices != nil {
		return s.offices.Fleet()
	}
	return s.plan.Fleet()
}

// readPlanToShow is like readPlan, but prints a warning if the plan was edited.
func readPlanToShow(c *cli.Env, name string) (savedPlan, error) {
	saved, err := readPlan(c, name)
	if saved.plan == nil {
		return saved, err
	}
	if edited := saved.plan.EditedMembers(); len(edited) > 0 {
		c.Note("%s was changed after it was created, in: %s. Its figures may be wrong, and apply will reject it.",
			name, cli.Sanitize(strings.Join(edited, ", ")))
	}
	return saved, nil
}

func readPlan(c *cli.Env, name string) (saved savedPlan, err error) {
	if isOfficeList(name) {
		return saved, cli.UsageError(name, "not a plan file: create one with `tradepost plan %s --save plan.json`", name)
	}
	b, err := cli.ReadInput(c, name, 64<<20)
	if err != nil {
		return saved, err
	}
	if officeplan.IsPlan(b) {
		saved.offices, err = officeplan.Load(b)
	} else {
		saved.plan, err = planfile.Load(bytes.NewReader(b))
	}
	if err != nil {
		return saved, cli.UsageError(name, "%v", err)
	}
	return saved, nil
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
			steps := topology.Steps(from.fleet(), to.fleet())
			return c.Print(cli.NewListing(steps), func(w io.Writer) { showSteps(w, steps) })
		},
	}
}
