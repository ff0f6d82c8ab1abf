package client

import (
	"context"
	"encoding/json"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

// Placement applies placement plans. All methods except Status need a master.
type Placement struct{ c *Client }

// Status returns the most recently applied plan and its progress, read with the given consistency.
func (p Placement) Status(ctx context.Context, consistency crm.Consistency) (api.Placement, error) {
	q := request{method: "GET", path: path("placement"), header: ReadOptions{Consistency: consistency}.header()}
	return fetch[api.Placement](ctx, p.c, q)
}

// PlannerInput returns the current cluster as input for the planner.
func (p Placement) PlannerInput(ctx context.Context) (planfile.Cluster, error) {
	return fetch[planfile.Cluster](ctx, p.c, request{method: "GET", path: path("placement", "fleet")})
}

// Apply starts the rollout of a plan. The error has code plan_needs_consent if o.Consent lacks a site.
func (p Placement) Apply(ctx context.Context, plan *planfile.Plan, o api.RolloutOptions) (api.Placement, error) {
	text, err := json.Marshal(plan)
	if err != nil {
		return api.Placement{}, err
	}
	q := request{method: "POST", path: path("placement"), body: api.RolloutRequest{Plan: text, RolloutSettings: rolloutSettings(o)}}
	return fetch[api.Placement](ctx, p.c, q)
}

// RollBack reverts the rollout with the given serial number, and returns the plan that does so. The error has
// code plan_stale if another rollout has started since.
func (p Placement) RollBack(ctx context.Context, serial int, o api.RolloutOptions) (*planfile.Plan, error) {
	body := api.RollbackRequest{Rollout: serial, RolloutSettings: rolloutSettings(o)}
	return fetch[*planfile.Plan](ctx, p.c, request{method: "POST", path: path("placement", "rollback"), body: body})
}

func rolloutSettings(o api.RolloutOptions) api.RolloutSettings {
	return api.RolloutSettings{Hold: new(api.Duration(o.Hold)), DryRun: o.DryRun, Consent: o.Consent}
}

// Abort stops the active rollout.
func (p Placement) Abort(ctx context.Context) error {
	_, err := p.c.do(ctx, request{method: "POST", path: path("placement", "abort")}, nil)
	return err
}

// Verify compares the most recently applied plan with measurements.
func (p Placement) Verify(ctx context.Context) (api.RolloutReport, error) {
	return fetch[api.RolloutReport](ctx, p.c, request{method: "GET", path: path("placement", "verify")})
}
