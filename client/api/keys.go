package api

import "time"

// A KeysText says which keys of sealed fields a node has.
type KeysText struct {
	Ready     bool       `json:"ready"`           // values can be sealed and revealed here
	Forgotten int        `json:"forgotten"`       // records whose keys are destroyed
	Roots     []RootText `json:"roots,omitempty"` // oldest first
}

// A RootText is one generation of keys.
type RootText struct {
	ID      uint32    `json:"id"`
	From    time.Time `json:"from"`           // values are sealed under it from then on
	Current bool      `json:"current"`        // until there is a newer one
	Part    int       `json:"part,omitempty"` // in how many territories; left out: in all
	Dropped bool      `json:"dropped,omitempty"`
}

// An Escrow is the keyring, encrypted for one recipient.
type Escrow struct {
	Recipient string `json:"recipient"`
	Keys      string `json:"keys"`
}

// An EscrowRequest asks for the keyring.
type EscrowRequest struct {
	Recipient string `json:"recipient" doc:"A public key of age, age1…"`
}
