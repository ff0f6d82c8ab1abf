package api

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/planfile"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// RolloutOptions say how a plan is applied.
type RolloutOptions struct {
	Hold   time.Duration // how long to monitor each step of a traffic shift
	DryRun bool          // validate without starting the rollout; needs no consent
	planfile.Consent
}

// A RolloutPhase is the state of a rollout.
type RolloutPhase string

// The phases of a rollout.
const (
	RolloutNone       RolloutPhase = "none" // no plan was ever applied
	RolloutRunning    RolloutPhase = "running"
	RolloutPaused     RolloutPhase = "paused" // the next step is not safe yet; the rollout resumes automatically once it is
	RolloutDone       RolloutPhase = "done"
	RolloutAborted    RolloutPhase = "aborted"
	RolloutRolledBack RolloutPhase = "rolled_back" // reverted by the next rollout
)

// Active reports whether the rollout is running or paused.
func (p RolloutPhase) Active() bool { return p == RolloutRunning || p == RolloutPaused }

// RolloutProgress is the progress of a rollout.
type RolloutProgress struct {
	Serial      int          `json:"serial"` // rollout number, starting at 1
	State       RolloutPhase `json:"state"`
	Done        int          `json:"done"` // number of completed steps
	Steps       int          `json:"steps"`
	Reason      string       `json:"reason,omitempty"`   // what the next step is waiting for, or who ended the rollout
	Digest      string       `json:"digest,omitempty"`   // digest of the plan
	Reverses    int          `json:"reverses,omitempty"` // for a rollback: the serial of the rollout that it reverts
	By          string       `json:"by,omitempty"`
	StartedAt   time.Time    `json:"started_at,omitzero"`
	EndedAt     time.Time    `json:"ended_at,omitzero"`
	HoldSeconds float64      `json:"hold_seconds,omitempty"` // how long each step of a traffic shift is monitored
}

// A PendingNode is a planned node that has not joined yet.
type PendingNode struct {
	Name   string `json:"name"` // name of its site in the plan
	Master bool   `json:"master,omitempty"`
	planfile.Host
}

// A RolloutReport compares the most recently applied plan with the current fleet.
type RolloutReport struct {
	RolloutProgress
	Routes []RolloutRoute `json:"routes"`
	Drift  []string       `json:"drift"` // differences between the plan and the fleet
}

// A RolloutRoute compares the planned and the measured route from one client to the node that serves it in
// one role. Times are round trips in milliseconds.
type RolloutRoute struct {
	Client    string         `json:"client"`
	Role      string         `json:"role"`
	Demand    float64        `json:"demand"`  // planned requests per second
	Planned   string         `json:"planned"` // the planned site
	Served    string         `json:"served"`  // the site that discovery lists first; "" if there is none
	Before    *float64       `json:"before_ms"`
	Predicted float64        `json:"predicted_ms"`
	Measured  *float64       `json:"measured_ms"` // median round trip to the site in Served; null if not measured
	Source    wan.Source     `json:"source,omitempty"`
	At        time.Time      `json:"measured_at,omitzero"`
	Finding   RolloutFinding `json:"finding"`
}

// A RolloutFinding says how a route's measurement compares with the plan.
type RolloutFinding string

// The results of comparing a route's measurement with the plan.
const (
	AsPredicted RolloutFinding = "ok"         // as fast as predicted, or faster
	Slower      RolloutFinding = "slower"     // slower than predicted by more than 25% and more than 20 ms
	Unmeasured  RolloutFinding = "unmeasured" // the route has no measurement; estimated and imported times do not count
	Unserved    RolloutFinding = "unserved"
)

// OK reports whether the fleet matches the plan and no route is known to be worse than predicted.
func (r RolloutReport) OK() bool {
	return len(r.Drift) == 0 && !slices.ContainsFunc(r.Routes, func(route RolloutRoute) bool { return route.Finding == Slower || route.Finding == Unserved })
}

// DefaultShiftHold is how long each step of a traffic shift is monitored by default. Clients cache a
// discovery response for the same time.
const DefaultShiftHold = 30 * time.Second

// A RollbackRequest returns the fleet to its state before the last rollout.
type RollbackRequest struct {
	Rollout int `json:"rollout" doc:"Serial number of the rollout to roll back. The request fails with plan_stale if another rollout has started since."`
	RolloutSettings
}

// RolloutSettings are the settings of a request that starts a rollout.
type RolloutSettings struct {
	Hold   *Duration `json:"hold,omitempty" doc:"How long each step of a traffic shift is monitored; 30s by default, at most 24h"`
	DryRun bool      `json:"dry_run,omitempty" doc:"Validate without changing anything; needs no consent"`
	planfile.Consent
}

// A RolloutRequest applies a plan.
type RolloutRequest struct {
	Plan json.RawMessage `json:"plan"` // a planfile.Plan
	RolloutSettings
}
