package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/app/fleet/officeplan"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/planner"
)

func placementCommand(c *cli.Env) *cobra.Command {
	cmd := placementPlan(c)
	cmd.AddCommand(placementFrontier(c), placementExplain(c), placementStatus(c), placementRollback(c), placementAbort(c))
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

FILE is usually a list of offices: a .csv file with the columns city and people. Optional
columns are country, monthly cost and url, and these, with yes or no:

  unreliable   the link often fails: the office gets its own replica and serves no other
  nat          other offices cannot connect to it: it serves no other office
  head office  hosts the masters (default: the running cluster's, or the largest office)
  cloud        the line is a cloud region, with 0 people, which may host masters
  masters      the office may host masters, which hold all data and the CA key

This needs no cluster. The command prints the cost and latency for each number of nodes,
a recommendation, whether each office works offline and what data it holds, and all
assumptions. It also writes an HTML report with a map.

For control over services, data residency and latency limits, FILE can be a placement spec
in YAML; see docs/operations/placement.md. If the plan is not proven optimal, the output
shows the optimality gap: how much better the best plan could be.

If FILE is a .json file that --save wrote, the command prints that plan again.`,
		Example: `  tradepost plan offices.csv
  tradepost plan offices.csv --node-cost 60 --nodes 8 --save plan.json
  tradepost plan fleet.yaml --rtt cluster --demand cluster --save plan.json`,
		Annotations: map[string]string{cli.RunnableGroupAnnotation: ""},
		Args:        cli.WantArgs("FILE"),
	}
	p.register(cmd.Flags())
	offices.register(cmd.Flags())
	cmd.SetFlagErrorFunc(func(failed *cobra.Command, err error) error {
		if err.Error() == "unknown flag: --budget" {
			return cli.UsageError("--budget", "no such flag; the plan for a list shows the cost of each number of nodes, "+
				"so choose one with --nodes; in a placement spec, set budget")
		}
		return cmd.Root().FlagErrorFunc()(failed, err)
	})
	cmd.Flags().StringVar(&to, "save", "", "file to save the plan to")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if isSavedPlan(c, args[0]) {
			if err := rejectFlags(cmd, slices.Concat(specFlagNames, officeFlagNames, []string{"save"}), "a new plan"); err != nil {
				return err
			}
			return printSavedPlan(c, args[0])
		}
		if isOfficeList(args[0]) {
			if err := rejectFlags(cmd, specFlagNames, "a placement spec in YAML"); err != nil {
				return err
			}
			if err := offices.validate(cmd.Flags()); err != nil {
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

// isSavedPlan reports whether the named file was written by --save. Other errors are left to the caller's own read.
func isSavedPlan(c *cli.Env, name string) bool {
	if filepath.Ext(name) != ".json" {
		return false
	}
	b, err := c.ReadFile(name)
	var head struct{ Digest string } // a spec can be JSON too
	return err == nil && (officeplan.IsPlan(b) || json.Unmarshal(b, &head) == nil && head.Digest != "")
}

// printSavedPlan prints the named plan file, with a warning if it was edited.
func printSavedPlan(c *cli.Env, name string) error {
	saved, err := readPlan(c, name)
	if err != nil {
		return err
	}
	if saved.offices != nil {
		return printOfficePlan(c, saved.offices)
	}
	if edited := saved.plan.EditedMembers(); len(edited) > 0 {
		c.Note("%s was changed after it was created, in: %s. Its figures may be wrong, and apply will reject it.",
			name, cli.Sanitize(strings.Join(edited, ", ")))
	}
	return c.Print(cli.NewDetail(saved.plan), func(w io.Writer) { showPlan(w, saved.plan) })
}

// A savedPlan is the content of a plan file. Exactly one field is set.
type savedPlan struct {
	plan    *planfile.Plan   // from a placement spec
	offices *officeplan.Plan // from a list of offices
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
