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
}
