package api

import "github.com/tradepost-crm/tradepost/crm"

// An UnlockKey unlocks the keys and the encrypted disk of a branch that cannot reach a master.
type UnlockKey struct {
	Node crm.NodeID `json:"node"`
	Lock string     `json:"lock"`
	Key  string     `json:"key"` // 8 groups of 6 digits
}

// An UnlockKeyRequest asks for the key that unlocks a branch's disk.
type UnlockKeyRequest struct {
	Lock string `json:"lock" doc:"The lock id that the branch displays, such as 3735928559-1"`
}
