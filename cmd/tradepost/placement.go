package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/crm/fleet/placement"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
)

func (c *cli) placementCommand() *cobra.Command {
	return grouped(&cobra.Command{Use: "placement", Short: "Where nodes should stand, and what it costs"},
		c.placementPlan("plan FILE"), c.placementShow(), c.placementFrontier(), c.placementExplain(), c.placementDiff(),
		c.applyCommand(), c.placementVerify(), c.placementRollback(), c.placementAbort(), c.placementHistory())
}

func (c *cli) placementPlan(use string) *cobra.Command {
	var p planning
	var to string
	cmd := &cobra.Command{
		Use: use, Short: "Work out where nodes should stand",
		Long: `Work out at which sites nodes should stand, with which roles, so that what they cost
and what waiting costs is least. FILE says where people work, where nodes may stand,
what that costs and what must be kept; docs/placement.md has an example. The plan is
the best there is, or the program says how far from the best it may be.`,
		Example: `  tradepost placement plan fleet.yaml
  tradepost placement plan fleet.yaml --rtt cluster --demand cluster --save plan.json`,
		Args: want("FILE"),
	}
	p.flags(cmd.Flags())
	cmd.Flags().StringVar(&to, "save", "", "write the plan to this file")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		wish, matrix, err := c.readWish(cmd.Context(), args[0], p)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), p.limit)
		defer cancel()
		plan, err := planfile.Make(ctx, wish, matrix, c.now())
		if err != nil {
			return planningError(cmd.Context(), args[0], err)
		}
		if to != "" {
			if err := c.savePlan(to, plan); err != nil {
				return err
			}
		}
		return c.print(one(plan), func(w io.Writer) {
			showPlan(w, plan)
			fmt.Fprintf(w, "\n%s", wish.Map(plan, matrix))
		})
	}
	return cmd
}

func (c *cli) savePlan(name string, plan *planfile.Plan) error {
	text, err := json.MarshalIndent(plan, "", "  ")
	if err != nil {
		return err
	}
	f, err := c.create(name)
	if err != nil {
		return failed("write", name, err)
	}
	_, err = f.Write(append(text, '\n'))
	if err = errors.Join(err, f.Close()); err != nil {
		return failed("write", name, err)
	}
	return nil
}

func (c *cli) placementShow() *cobra.Command {
	return &cobra.Command{Use: "show PLAN", Short: "Show a plan that was saved", Args: want("PLAN"), RunE: func(_ *cobra.Command, args []string) error {
		plan, err := c.readPlanToShow(args[0])
		if err != nil {
			return err
		}
		return c.print(one(plan), func(w io.Writer) { showPlan(w, plan) })
	}}
}

// readPlanToShow is readPlan with a warning if the plan was edited.
func (c *cli) readPlanToShow(name string) (*planfile.Plan, error) {
	plan, err := c.readPlan(name)
	if err != nil {
		return nil, err
	}
	if edited := plan.Edited(); len(edited) > 0 {
		c.note("%s was changed after it was made, in: %s. Its figures may be false, and apply refuses it", name, visible(strings.Join(edited, ", ")))
	}
	return plan, nil
}

func (c *cli) readPlan(name string) (*planfile.Plan, error) {
	b, err := c.input(name, 64<<20)
	if err != nil {
		return nil, err
	}
	plan, err := planfile.Load(bytes.NewReader(b))
	if err != nil {
		return nil, usage(name, "%v", err)
	}
	return plan, nil
}

func (c *cli) placementDiff() *cobra.Command {
	return &cobra.Command{Use: "diff PLAN PLAN", Short: "Show how to get from one plan to another", Args: want("PLAN", "PLAN"), RunE: func(_ *cobra.Command, args []string) error {
		from, err := c.readPlanToShow(args[0])
		if err != nil {
			return err
		}
		to, err := c.readPlanToShow(args[1])
		if err != nil {
			return err
		}
		steps := placement.Steps(from.Fleet(), to.Fleet())
		return c.print(list(steps), func(w io.Writer) { showSteps(w, steps) })
	}}
}
