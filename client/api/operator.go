package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Certificate describes a certificate that a node presents.
type Certificate struct {
	Kind      string     `json:"kind"` // node or web
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site,omitempty"`
	Serial    string     `json:"serial,omitempty"` // hexadecimal
	ExpiresAt time.Time  `json:"expires_at,omitzero"`
}

// A GossipStatus is a node's view of the gossip pool.
type GossipStatus struct {
	Enabled bool           `json:"enabled"`
	Members []GossipMember `json:"members"`
	Keys    []GossipKey    `json:"keys"` // oldest first
}

// A GossipMember is a node known through gossip.
type GossipMember struct {
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	Role      string     `json:"role"`
	State     string     `json:"state"` // alive, suspect, dead or left
	Since     time.Time  `json:"since"`
	RTTMillis float64    `json:"rtt_ms,omitempty"` // omitted if not measured
}

// A GossipKey describes a gossip encryption key. The key itself never leaves the nodes.
type GossipKey struct {
	ID    string    `json:"id"`            // "joined" for the key that the node received when it joined
	State string    `json:"state"`         // installed, primary or retiring
	From  time.Time `json:"from,omitzero"` // when it becomes or became the primary
}
