package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/store"
)

// Rollouts are what a master does with plans.
type Rollouts struct {
	*rollout.Runner
	Verify func(*rollout.State) api.RolloutReport
}

// Bounds of how long each share of a shift is watched.
const (
	DefaultHold = 30 * time.Second // for so long clients keep an answer of discovery
	maxHold     = 24 * time.Hour
)

func (s *Server) placementRoutes() []route {
	return []route{
		{method: "GET", path: "/api/v1/placement", whole: true, handle: s.placement},
		{method: "POST", path: "/api/v1/placement", whole: true, handle: s.ofRollouts(s.applyPlan)},
		{method: "GET", path: "/api/v1/placement/fleet", whole: true, handle: s.ofRollouts(s.fleetToPlan)},
		{method: "GET", path: "/api/v1/placement/verify", whole: true, handle: s.ofRollouts(s.verifyPlan)},
		{method: "POST", path: "/api/v1/placement/rollback", whole: true, handle: s.ofRollouts(s.rollBack)},
		{method: "POST", path: "/api/v1/placement/abort", whole: true, handle: s.ofRollouts(s.abortRollout)},
	}
}

var placementOps = []fixedOp{
	{method: "get", path: "/api/v1/placement", id: "placement", summary: "The plan that was applied last, how far it has come, and the rollouts before it"},
	{method: "post", path: "/api/v1/placement", id: "apply_plan", summary: "Have the masters carry out a plan", body: "Rollout"},
	{method: "get", path: "/api/v1/placement/fleet", id: "placement_fleet", summary: "The fleet as the planner needs it, with its serial"},
	{method: "get", path: "/api/v1/placement/verify", id: "verify_plan", summary: "Predicted against measured round trips, and where the fleet is not as planned"},
	{method: "post", path: "/api/v1/placement/rollback", id: "roll_back_plan", summary: "Go back to where the last rollout began; the answer is the plan of that", body: "Rollback"},
	{method: "post", path: "/api/v1/placement/abort", id: "abort_rollout", summary: "End a rollout where it is", status: http.StatusNoContent},
}

func placementSchemas() object {
	hold, dry := object{"type": "string", "description": "How long each share of a shift is watched, as 30s"}, object{"type": "boolean"}
	return object{
		"Rollout":  object{"type": "object", "required": []string{"plan"}, "additionalProperties": false, "properties": object{"plan": object{"type": "object"}, "hold": hold, "dry_run": dry}},
		"Rollback": object{"type": "object", "additionalProperties": false, "properties": object{"hold": hold, "dry_run": dry}},
	}
}

func (s *Server) ofRollouts(h handler) handler {
	return func(w http.ResponseWriter, r *http.Request, caller Caller) error {
		if s.cfg.Rollouts == nil {
			return elsewhere("placement", "a master")
		}
		if _, err := readParams(r); err != nil {
			return err
		}
		return h(w, r, caller)
	}
}

// placement answers GET /api/v1/placement, at any node.
func (s *Server) placement(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if _, err := readParams(r); err != nil {
		return err
	}
	return s.answer(w, r, caller.Actor, "list", func(rd *store.Reader, p *page) (int, error) {
		state, err := rollout.Read(rd)
		if err != nil {
			return 0, err
		}
		return 1, p.marshal(api.Placement{Plan: state.Plan, Progress: state.Progress, Vacancies: state.Vacancies(), Simulated: s.cfg.Wan != nil, Leaves: state.Removes(s.cfg.Self), History: state.History})
	})
}

// readRollout reads a body that has hold and dry_run besides what is in the shape.
func readRollout(w http.ResponseWriter, r *http.Request, body shape) (o api.RolloutOptions, err error) {
	hold := DefaultHold.String()
	body["hold"], body["dry_run"] = &hold, &o.DryRun
	if err := readShape(w, r, body); err != nil {
		return o, err
	}
	if o.Hold, err = time.ParseDuration(hold); err != nil || o.Hold < 0 || o.Hold > maxHold {
		return o, app.Invalid("hold", "%q is not a time such as 30s, from 0s to %s", app.Truncate(hold), maxHold)
	}
	return o, nil
}

func (s *Server) applyPlan(w http.ResponseWriter, r *http.Request, caller Caller) error {
	var text json.RawMessage
	o, err := readRollout(w, r, shape{"plan": &text})
	if err != nil {
		return err
	}
	plan, err := planfile.Load(bytes.NewReader(text))
	if err != nil {
		return app.Invalid("plan", "%v", err)
	}
	if err := s.cfg.Rollouts.Apply(r.Context(), caller.Actor, plan, o); err != nil {
		return err
	}
	return s.placement(w, r, caller)
}

func (s *Server) rollBack(w http.ResponseWriter, r *http.Request, caller Caller) error {
	o, err := readRollout(w, r, shape{})
	if err != nil {
		return err
	}
	plan, err := s.cfg.Rollouts.Rollback(r.Context(), caller.Actor, o)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, plan)
}

func (s *Server) abortRollout(w http.ResponseWriter, r *http.Request, caller Caller) error {
	if err := s.cfg.Rollouts.Abort(r.Context(), caller.Actor); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *Server) fleetToPlan(w http.ResponseWriter, r *http.Request, _ Caller) error {
	fleet, err := s.cfg.Rollouts.Fleet(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, fleet)
}

func (s *Server) verifyPlan(w http.ResponseWriter, r *http.Request, _ Caller) error {
	state, err := s.cfg.Rollouts.State(r.Context())
	if err != nil {
		return err
	}
	if state.Plan == nil {
		return &crm.Error{Code: crm.CodeNotFound, Item: "plan", Message: "none was applied; see `tradepost plan` and `tradepost apply`"}
	}
	return writeJSON(w, http.StatusOK, s.cfg.Rollouts.Verify(state))
}
