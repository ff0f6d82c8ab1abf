package api

import "github.com/tradepost-crm/tradepost/crm"

// A Held says what lies on the disk of a replica: what somebody has who carries it off.
type Held struct {
	Node        crm.NodeID     `json:"node"`
	Site        string         `json:"site"`
	Territories []string       `json:"territories"` // codes
	Records     map[string]int `json:"records"`     // by entity, in plain text but for sealed fields
	Sealed      int            `json:"sealed"`      // values, which need keys that are not on the disk
	Users       int            `json:"users"`       // whose credentials every node has, hashed
}
