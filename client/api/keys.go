package api

import "time"

// A KeyringStatus describes the field encryption keys that a node has.
type KeyringStatus struct {
	Ready     bool      `json:"ready"`           // the node can encrypt and decrypt values
	Destroyed int       `json:"destroyed"`       // number of records whose keys were destroyed
	Roots     []RootKey `json:"roots,omitempty"` // oldest first
}

// A RootKey describes a root key, from which one generation of field encryption keys is derived. Dropped
// means that its keys have been discarded.
type RootKey struct {
	ID          uint32    `json:"id"`
	From        time.Time `json:"from"`                  // when it starts being used for encryption
	Current     bool      `json:"current"`               // true until a newer generation replaces it
	Territories int       `json:"territories,omitempty"` // number of territories that it covers; omitted if it covers all
	Dropped     bool      `json:"dropped,omitempty"`
	Exported    bool      `json:"exported,omitempty"` // a key export contains it; reported by masters only
	Orphaned    bool      `json:"orphaned,omitempty"` // the masters lack it, so this replica uses it only to decrypt
}

// A KeyExport is the keyring, encrypted for one recipient.
type KeyExport struct {
	Recipient string `json:"recipient"`
	Keys      string `json:"keys"`
}

// A KeyExportRequest asks for the keyring.
type KeyExportRequest struct {
	Recipient string `json:"recipient" doc:"An age public key (age1…)"`
}
