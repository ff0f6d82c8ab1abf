package api

import "github.com/tradepost-crm/tradepost/crm/fleet/planfile"

// A Placement is the plan that was applied last, and how far it has come.
type Placement struct {
	Plan *planfile.Plan `json:"plan"` // null: none was
	Progress
	Vacancies []Vacancy  `json:"vacancies,omitempty"`
	Simulated bool       `json:"simulated,omitempty"` // this is tradepost dev, which starts those nodes itself
	Leaves    bool       `json:"leaves,omitempty"`    // the rollout removes the node that answers
	History   []Progress `json:"history,omitempty"`   // of the rollouts before, the newest first
}
