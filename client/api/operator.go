package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Certificate is one that a node shows or trusts.
type Certificate struct {
	Kind   string     `json:"kind"`           // ca, node or web
	Node   crm.NodeID `json:"node,omitempty"` // absent for the CA
	Site   string     `json:"site,omitempty"`
	Serial string     `json:"serial,omitempty"` // hexadecimal
	Ends   time.Time  `json:"ends,omitzero"`
}

// Gossip is what a node knows by gossip.
type Gossip struct {
	On      bool           `json:"on"`
	Members []GossipMember `json:"members"`
	Keys    []GossipKey    `json:"keys"` // oldest first
}

// A GossipMember is a node that gossip has told of.
type GossipMember struct {
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	Role      string     `json:"role"`
	State     string     `json:"state"` // alive, suspect, dead or left
	Since     time.Time  `json:"since"`
	RTTMillis float64    `json:"rtt_ms,omitempty"` // absent: unmeasured
}

// A GossipKey names a key; the key itself never leaves the nodes.
type GossipKey struct {
	ID    string    `json:"id"`            // "joined": the one that the node was given when it joined
	State string    `json:"state"`         // installed, primary or retiring
	From  time.Time `json:"from,omitzero"` // when it becomes or became the primary
}
