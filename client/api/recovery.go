package api

import "github.com/tradepost-crm/tradepost/crm"

// A Recovery opens the vault of a branch that reaches no master.
type Recovery struct {
	Node crm.NodeID `json:"node"`
	Lock string     `json:"lock"`
	Key  string     `json:"key"` // 8 groups of 6 digits
}
