package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
)

// Placement returns the plan that was applied last, and how far it has come, in a state that meets the demand.
func (c *Client) Placement(ctx context.Context, d crm.Demand) (out api.Placement, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("placement"), header: Asked{Demand: d}.header()}, &out)
	return out, err
}

// FleetToPlan returns the cluster for [planfile.Wish.Adopt]. Only a master answers, as to the next four.
func (c *Client) FleetToPlan(ctx context.Context) (out planfile.Cluster, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("placement", "fleet")}, &out)
	return out, err
}

// ApplyPlan is [rollout.Runner.Apply].
func (c *Client) ApplyPlan(ctx context.Context, plan *planfile.Plan, o api.RolloutOptions) (out api.Placement, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("placement"), body: map[string]any{"plan": plan, "hold": o.Hold.String(), "dry_run": o.DryRun}}, &out)
	return out, err
}

// RollBack is [rollout.Runner.Rollback].
func (c *Client) RollBack(ctx context.Context, o api.RolloutOptions) (out *planfile.Plan, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("placement", "rollback"), body: map[string]any{"hold": o.Hold.String(), "dry_run": o.DryRun}}, &out)
	return out, err
}

// AbortRollout is [rollout.Runner.Abort].
func (c *Client) AbortRollout(ctx context.Context) error {
	_, err := c.do(ctx, request{method: "POST", path: path("placement", "abort")}, nil)
	return err
}

// VerifyPlan compares the plan that was applied last with what is measured.
func (c *Client) VerifyPlan(ctx context.Context) (out api.RolloutReport, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("placement", "verify")}, &out)
	return out, err
}
