package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A LeaseStatus says what the lease signed by the masters currently allows at the node.
type LeaseStatus struct {
	ID                   string  `json:"id" doc:"Head office needs this ID to issue an extension code"`
	State                string  `json:"state" enum:"open,expiring,read_only,locked"`
	RemainingSeconds     float64 `json:"remaining_seconds" doc:"Time until the node becomes read-only; negative once it is"`
	ReadRemainingSeconds float64 `json:"read_remaining_seconds" doc:"Time until the node is locked; negative once it is"`
	ClockJumped          bool    `json:"clock_jumped,omitempty" doc:"A clock that was ahead has shortened the lease"`
	Warning              string  `json:"warning,omitempty" doc:"Explains every state except open"`
}

// An ExtensionCodeRequest asks a master for a code that extends the lease of an offline replica.
type ExtensionCodeRequest struct {
	LeaseID string `json:"lease_id" doc:"The lease ID in the replica's status"`
	Days    int    `json:"days" doc:"Days from now for which the replica may accept edits, 1 to 30"`
}

// An ExtensionCode extends one lease of one replica.
type ExtensionCode struct {
	Node  crm.NodeID `json:"node"`
	Site  string     `json:"site"`
	Code  string     `json:"code" doc:"5 or 6 groups of 6 digits"`
	Until time.Time  `json:"until" doc:"When the replica becomes read-only again"`
}

// An ExtendLeaseRequest enters an extension code at a replica.
type ExtendLeaseRequest struct {
	Code string `json:"code" doc:"Spaces and hyphens are ignored"`
}
