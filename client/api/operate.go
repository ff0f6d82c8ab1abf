package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A NodeText is a node of the cluster: its record, and what the node that answers
// knows of it.
type NodeText struct {
	ID        string     `json:"id"`
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	Role      string     `json:"role" enum:"master,replica"`
	Status    string     `json:"status"` // active or removed
	City      string     `json:"city,omitempty"`
	Sync      string     `json:"sync_address,omitempty"`
	HTTP      string     `json:"http_address,omitempty"`
	Raft      string     `json:"raft_address,omitempty"`
	Protocol  uint16     `json:"protocol,omitempty"`                             // the newest version that it speaks; absent: not reported yet
	Self      bool       `json:"self,omitempty"`                                 // the node that answers
	State     string     `json:"state,omitempty" enum:"alive,suspect,dead,left"` // by gossip: alive, suspect, dead or left
	RTTMillis float64    `json:"rtt_ms,omitempty"`                               // from here; absent: unmeasured
	Since     *time.Time `json:"since,omitempty"`                                // when State last changed, by this node's clock

	ServiceText

	HeardSeconds *float64   `json:"heard_seconds,omitempty"` // since the last sign of life that reached this node, through whomever; absent: none did
	Vitals       *Vitals    `json:"vitals,omitempty"`        // what it said of itself last
	ToldSeconds  *float64   `json:"told_seconds,omitempty"`  // since it said so
	Silent       bool       `json:"silent,omitempty"`        // nothing was heard for longer than it would take if its line were up
	Frozen       string     `json:"frozen,omitempty"`        // why the masters refuse its edits; only masters tell
	FrozenSince  *time.Time `json:"frozen_since,omitempty"`
	Thawed       *time.Time `json:"thawed,omitempty"` // since when a thaw waits for one of its disks
}

// Items is an answer that is a list without pages.
type Items[T any] struct {
	Items []T `json:"items"`
}

// Empty reports whether the list has no items.
func (l Items[T]) Empty() bool { return len(l.Items) == 0 }
