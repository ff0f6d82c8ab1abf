package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/planfile"
)

// maxHold is the upper limit of a rollout's hold time: how long it monitors each step of a traffic shift
// before it starts the next step.
const maxHold = 24 * time.Hour

func (s *Server) placementRoutes() []route {
	r := s.cfg.Rollouts
	masterOnly := func(h handler) handler { return h.onlyIf(r != nil, "placement", "a master") }
	plannerCluster := func(ctx context.Context) (planfile.Cluster, error) { return r.PlannerCluster(ctx) }
	abort := func(x *exchange, _ app.None) error { return r.Abort(x.ctx(), x.call.Actor) }
	return withTag("placement",
		newRoute("GET /api/v1/placement", "get_placement", admins, app.AuditDenials,
			handleRead("list", s.placement), "Get the last plan, its progress, and earlier rollouts"),
		newRoute("POST /api/v1/placement", "apply_plan", admins, app.AuditAction, masterOnly(handleCall(s.applyPlan)), "Roll out a plan", operatesMasters),
		newRoute("GET /api/v1/placement/fleet", "get_placement_fleet", admins, app.AuditRead,
			masterOnly(handleNoInput(plannerCluster)), "Get the current fleet as input for the planner"),
		newRoute("GET /api/v1/placement/verify", "verify_plan", admins, app.AuditRead,
			masterOnly(handleNoInput(r.verifyLastPlan)),
			"Compare the last plan with the fleet and with measured round-trip times"),
		newRoute("POST /api/v1/placement/rollback", "roll_back_plan", admins, app.AuditAction,
			masterOnly(handleCall(r.serveRollback)),
			"Roll back the last rollout and return the rollback plan", operatesMasters),
		newRoute("POST /api/v1/placement/abort", "abort_rollout", admins, app.AuditAction,
			masterOnly(handleNoResult(abort)), "Abort a rollout without undoing its completed steps", operatesMasters),
	)
}

func (s *Server) placement(rd *app.Reader, in app.None) (api.Placement, error) {
	out, err := fleet.Placement(rd, in)
	out.Simulated = s.cfg.WAN != nil
	return out, err
}

func rolloutOptions(in api.RolloutSettings) (api.RolloutOptions, error) {
	hold := *cmp.Or(in.Hold, new(api.Duration(api.DefaultShiftHold)))
	o := api.RolloutOptions{Hold: time.Duration(hold), DryRun: in.DryRun, Consent: in.Consent}
	if o.Hold < 0 || o.Hold > maxHold {
		return o, app.Invalid("hold", "%q is not valid; use a duration such as 30s, from 0s to %s", o.Hold, maxHold)
	}
	return o, nil
}

func (s *Server) applyPlan(ctx context.Context, c *app.Call, in api.RolloutRequest) (out api.Placement, err error) {
	o, err := rolloutOptions(in.RolloutSettings)
	if err != nil {
		return out, err
	}
	plan, err := planfile.Load(bytes.NewReader(in.Plan))
	if err != nil {
		return out, app.Invalid("plan", "%v", err)
	}
	if err := s.cfg.Rollouts.Apply(ctx, c.Actor, plan, o); err != nil {
		return out, err
	}
	return app.Query(ctx, c, func(rd *app.Reader) (api.Placement, error) { return s.placement(rd, app.None{}) })
}

func (r *Rollouts) serveRollback(ctx context.Context, c *app.Call, in api.RollbackRequest) (*planfile.Plan, error) {
	o, err := rolloutOptions(in.RolloutSettings)
	if err != nil {
		return nil, err
	}
	return r.Rollback(ctx, c.Actor, in.Rollout, o)
}

func (r *Rollouts) verifyLastPlan(ctx context.Context) (out api.RolloutReport, err error) {
	state, err := r.State(ctx)
	if err != nil {
		return out, err
	}
	if state.Plan == nil {
		return out, &crm.Error{Code: crm.CodeNotFound, Item: "plan", Message: "no plan has been applied; see `tradepost plan` and `tradepost apply`"}
	}
	return r.Verify(state), nil
}
