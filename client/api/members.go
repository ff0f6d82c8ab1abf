package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Node is a cluster member: its record, combined with what the responding node knows about it.
type Node struct {
	ID        string     `json:"id"`
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	Role      string     `json:"role" enum:"master,replica"`
	Status    string     `json:"status"` // active or removed
	City      string     `json:"city,omitempty"`
	Sync      string     `json:"sync_address,omitempty"`
	Raft      string     `json:"raft_address,omitempty"`
	Protocol  uint16     `json:"protocol,omitempty"`                             // the newest protocol version it supports; omitted until reported
	Voter     bool       `json:"voter,omitempty"`                                // a master that counts toward the quorum
	Self      bool       `json:"self,omitempty"`                                 // this is the responding node
	State     string     `json:"state,omitempty" enum:"alive,suspect,dead,left"` // gossip state
	RTTMillis float64    `json:"rtt_ms,omitempty"`                               // from the responding node; omitted if not measured
	Since     *time.Time `json:"since,omitempty"`                                // when State last changed, by the responding node's clock

	Latitude  float64 `json:"latitude,omitempty"` // of the city, in degrees; both are omitted if it is unknown
	Longitude float64 `json:"longitude,omitempty"`

	NodeServices

	Reachability      Reachability `json:"reachability" enum:"reachable,unreachable,unknown"`
	SyncStatus        *SyncStatus  `json:"sync,omitempty"`              // replicas only; omitted if unknown
	LastSeenSeconds   *float64     `json:"last_seen_seconds,omitempty"` // time since the last direct or relayed contact; omitted if there was none
	Health            Health       `json:"health"`
	LagSeconds        *float64     `json:"lag_seconds,omitempty"`         // estimated age of its data; omitted if unknown
	Report            *NodeReport  `json:"report,omitempty"`              // its latest report
	LastReportSeconds *float64     `json:"last_report_seconds,omitempty"` // age of that report
	FrozenReason      string       `json:"frozen,omitempty"`              // why the masters refuse its edits; reported by masters only
	FrozenSince       *time.Time   `json:"frozen_since,omitempty"`
	ThawedAt          *time.Time   `json:"thawed,omitempty"` // when it was thawed; set while the thaw waits for one of its disks to connect

	Enrollment *Enrollment  `json:"enrollment,omitempty"` // set while the node waits for approval; reported by masters only
	Offline    *OfflineNode `json:"offline,omitempty"`    // set for an unreachable replica; reported by masters only
}

// An OfflineNode is what the masters know about a replica that is not connected. The limits are estimated from its last
// contact, and can be a few hours late.
type OfflineNode struct {
	LastEdit  time.Time `json:"last_edit,omitzero" doc:"Time of its last edit that has synced or was imported"`
	LeaseEnd  time.Time `json:"lease_end,omitzero" doc:"From then on, editing needs extension codes; omitted if its lease term has changed since"`
	ConnectBy time.Time `json:"connect_by" doc:"From then on, its lease cannot be extended"`
}

// An Enrollment is the request of a replica to replace its expired certificate.
type Enrollment struct {
	Code        string    `json:"code" doc:"Eight digits that the branch shows to its users"`
	RequestedAt time.Time `json:"requested_at"`
}

// A NodeApproval grants one request of a replica.
type NodeApproval struct {
	Code string `json:"code,omitempty" doc:"To replace an expired certificate: the code that the branch shows"`
	URL  string `json:"url,omitempty" doc:"To change the URL: the node's requested_url"`
}

// Reachability says whether a node is in contact with the masters, as far as the responding node can tell.
type Reachability string

// The values of Reachability.
const (
	Reachable           Reachability = "reachable"   // heard from in the last 25 seconds, or the responding node itself
	Unreachable         Reachability = "unreachable" // silent for 25 seconds or more
	ReachabilityUnknown Reachability = "unknown"     // the responding node cannot ask a master, or that master has just started
)

// Items is a list response without pagination.
type Items[T any] struct {
	Items []T `json:"items"`
}

// Empty reports whether the list has no items.
func (l Items[T]) Empty() bool { return len(l.Items) == 0 }
