package api

import "github.com/tradepost-crm/tradepost/crm"

// NodeHoldings summarizes the data on a replica's disk, which is what a theft of the disk would expose.
type NodeHoldings struct {
	Node            crm.NodeID     `json:"node"`
	Site            string         `json:"site"`
	Territories     []string       `json:"territories"`      // territory codes
	Records         map[string]int `json:"records"`          // counts by entity; stored as plaintext except for encrypted fields
	EncryptedValues int            `json:"encrypted_values"` // number of encrypted values; their keys are not on the disk
	Users           int            `json:"users"`            // number of users; every node stores their hashed credentials

	Master bool `json:"master,omitempty" doc:"The disk has all records and keys, which are not counted"`
}

// A NodeRemoval says how to remove a node. Neither option overrides the check of the masters' quorum.
type NodeRemoval struct {
	Force  bool `json:"force,omitempty" doc:"Remove a replica that is not drained, without its unsent edits"`
	Stolen bool `json:"stolen,omitempty" doc:"Like force, and rotate the node's encryption keys"`
}

// NeedsDrain reports whether a replica must be drained first.
func (r NodeRemoval) NeedsDrain() bool { return !r.Force && !r.Stolen }
