package api

import "github.com/tradepost-crm/tradepost/crm"

// A Recovery opens the vault of a branch that reaches no master.
type Recovery struct {
	Node crm.NodeID `json:"node"`
	Lock string     `json:"lock"`
	Key  string     `json:"key"` // 8 groups of 6 digits
}

// A RecoveryRequest asks for the key that unlocks a branch's disk.
type RecoveryRequest struct {
	Lock string `json:"lock" doc:"The two numbers that the branch shows, as 3735928559-1"`
}
