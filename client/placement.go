package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

// Placement returns the most recently applied plan and its progress, read with the given consistency.
func (c *Client) Placement(ctx context.Context, consistency crm.Consistency) (out api.Placement, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("placement"), header: ReadOptions{Consistency: consistency}.header()}, &out)
	return out, err
}

// PlannerInput returns the current cluster as input for the planner. This method, ApplyPlan, RollBack,
// AbortRollout and VerifyPlan must be called on a master.
func (c *Client) PlannerInput(ctx context.Context) (out planfile.Cluster, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("placement", "fleet")}, &out)
	return out, err
}

// ApplyPlan starts the rollout of a plan.
func (c *Client) ApplyPlan(ctx context.Context, plan *planfile.Plan, o api.RolloutOptions) (out api.Placement, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("placement"), body: map[string]any{"plan": plan, "hold": o.Hold.String(), "dry_run": o.DryRun}}, &out)
	return out, err
}

// RollBack reverts the rollout with the given serial number, and returns the plan that does so. The error has
// code plan_stale if another rollout has started since.
func (c *Client) RollBack(ctx context.Context, serial int, o api.RolloutOptions) (out *planfile.Plan, err error) {
	body := map[string]any{"rollout": serial, "hold": o.Hold.String(), "dry_run": o.DryRun}
	_, err = c.do(ctx, request{method: "POST", path: path("placement", "rollback"), body: body}, &out)
	return out, err
}

// AbortRollout stops the active rollout.
func (c *Client) AbortRollout(ctx context.Context) error {
	_, err := c.do(ctx, request{method: "POST", path: path("placement", "abort")}, nil)
	return err
}

// VerifyPlan compares the most recently applied plan with measurements.
func (c *Client) VerifyPlan(ctx context.Context) (out api.RolloutReport, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("placement", "verify")}, &out)
	return out, err
}
