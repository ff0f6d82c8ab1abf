package api

import "github.com/tradepost-crm/tradepost/fleet/planfile"

// A Placement is the most recently applied plan and the progress of its rollout.
type Placement struct {
	Plan *planfile.Plan `json:"plan"` // null if no plan has been applied
	RolloutProgress
	PendingNodes []PendingNode     `json:"pending_nodes,omitempty"`
	Simulated    bool              `json:"simulated,omitempty"`    // the cluster runs under tradepost dev, which starts the pending nodes itself
	RemovesSelf  bool              `json:"removes_self,omitempty"` // the rollout removes the responding node
	History      []RolloutProgress `json:"history,omitempty"`      // earlier rollouts, newest first
}
