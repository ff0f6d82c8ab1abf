package api

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/planfile"
	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// RolloutOptions say how a plan is applied.
type RolloutOptions struct {
	Hold   time.Duration // how long each share of a shift is watched before the next
	DryRun bool          // check everything, and begin nothing
}

// A RolloutPhase is how a rollout stands.
type RolloutPhase string

// The phases.
const (
	RolloutNone       RolloutPhase = "none" // no plan was ever applied
	RolloutRunning    RolloutPhase = "running"
	RolloutPaused     RolloutPhase = "paused" // the next step would not be safe; it goes on by itself once it is
	RolloutDone       RolloutPhase = "done"
	RolloutAborted    RolloutPhase = "aborted"
	RolloutRolledBack RolloutPhase = "rolled_back" // by the rollout after it
)

// Active reports whether the rollout holds the lock.
func (p RolloutPhase) Active() bool { return p == RolloutRunning || p == RolloutPaused }

// Progress is how far a rollout has come.
type Progress struct {
	Serial      int          `json:"serial"` // counts rollouts from 1
	State       RolloutPhase `json:"state"`
	Done        int          `json:"done"` // steps
	Steps       int          `json:"steps"`
	Reason      string       `json:"reason,omitempty"`   // what the next step waits for, or who ended it
	Digest      string       `json:"digest,omitempty"`   // of the plan
	Reverses    int          `json:"reverses,omitempty"` // of a rollback: the serial that it takes back
	By          string       `json:"by,omitempty"`
	Began       time.Time    `json:"began,omitzero"`
	Ended       time.Time    `json:"ended,omitzero"`
	HoldSeconds float64      `json:"hold_seconds,omitempty"` // how long each share of a shift is watched
}

// A Vacancy is a node that a rollout waits for.
type Vacancy struct {
	Name   string `json:"name"` // of its site in the plan
	Master bool   `json:"master,omitempty"`
	planfile.Host
}

// A RolloutReport compares the plan that was applied last with the fleet as it is.
type RolloutReport struct {
	Progress
	Lines []RolloutLine `json:"lines"`
	Drift []string      `json:"drift"` // see [State.Drift]
}

// A RolloutLine is the way of one client to one role. Times are round trips in milliseconds.
type RolloutLine struct {
	Client    string         `json:"client"`
	Role      string         `json:"role"`
	Demand    float64        `json:"demand"`  // requests a second, by the plan
	Planned   string         `json:"planned"` // site
	Served    string         `json:"served"`  // the site that discovery names first; "": none
	Before    *float64       `json:"before_ms"`
	Predicted float64        `json:"predicted_ms"`
	Measured  *float64       `json:"measured_ms"` // the median to Served; null: nobody has measured it
	Source    wan.Source     `json:"source,omitempty"`
	At        time.Time      `json:"measured_at,omitzero"`
	Finding   RolloutFinding `json:"finding"`
}

// A RolloutFinding is what a Line shows.
type RolloutFinding string

// The findings.
const (
	AsPredicted RolloutFinding = "ok"         // or faster
	Slower      RolloutFinding = "slower"     // by more than a quarter and 20 ms
	Unmeasured  RolloutFinding = "unmeasured" // estimates and imported figures do not count
	Unserved    RolloutFinding = "unserved"
)

// Holds reports whether the fleet is as planned, and nobody is known to be served worse than predicted.
func (r RolloutReport) Holds() bool {
	return len(r.Drift) == 0 && !slices.ContainsFunc(r.Lines, func(l RolloutLine) bool { return l.Finding == Slower || l.Finding == Unserved })
}

// DefaultHold is how long each step of a traffic shift is watched by default. Clients cache a
// discovery response for as long.
const DefaultHold = 30 * time.Second

// A RollbackRequest returns the fleet to where the last rollout started.
type RollbackRequest struct {
	Hold   *Duration `json:"hold,omitempty" doc:"How long each step of a traffic shift is watched; 30s by default, at most 24h"`
	DryRun bool      `json:"dry_run,omitempty" doc:"Only validate"`
}

// A RolloutRequest applies a plan.
type RolloutRequest struct {
	Plan json.RawMessage `json:"plan"` // a planfile.Plan
	RollbackRequest
}
