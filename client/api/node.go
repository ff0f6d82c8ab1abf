package api

import (
	"encoding/json"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Vitals are how a node is, as it tells the others. Zero values are left out.
type Vitals struct {
	Version         string    `json:"version"`                // of the program
	NotReady        string    `json:"not_ready,omitempty"`    // why it does not serve
	DrainWaits      string    `json:"drain_waits,omitempty"`  // what keeps it from being drained
	Requests        float64   `json:"request_rate,omitempty"` // of clients a second, over about half a minute
	Leads           bool      `json:"leads,omitempty"`        // of a master
	Connected       bool      `json:"connected,omitempty"`    // of a replica, as all up to Lease: to the node above
	Above           string    `json:"above,omitempty"`        // sync address of the master or relay in session, or of the last one
	AboveMillis     float64   `json:"above_ms,omitempty"`     // round trip to it
	Trouble         string    `json:"trouble,omitempty"`      // code of why there is no session
	LagSeconds      float64   `json:"lag_seconds,omitempty"`  // how old is what it shows of the masters' order
	Unsent          int       `json:"unsent,omitempty"`       // edits that no master has decided
	Oldest          time.Time `json:"oldest_unsent,omitzero"` // when the first of them was made
	Differs         bool      `json:"differs,omitempty"`      // some of its records are not the masters', and are being repaired
	Lease           string    `json:"lease,omitempty" enum:"open,read_only,locked"`
	LeaseSeconds    float64   `json:"lease_seconds,omitempty"`   // until people can only read; negative since then
	Records         int       `json:"records,omitempty"`         // without those of the cluster itself
	DiskUsed        int64     `json:"disk_used,omitempty"`       // bytes of its directory
	DiskFree        int64     `json:"disk_free,omitempty"`       // bytes
	CertificateEnds time.Time `json:"certificate_ends,omitzero"` //
	Clock           time.Time `json:"clock,omitzero"`            // what its own showed, to the second

	Verified  crm.Rev `json:"verified,omitempty"`   // of a replica: the last Rev at which its digests were the masters'
	MarkIndex uint64  `json:"mark_index,omitempty"` // of a master: the raft index at which it has last summed up its state
	MarkSum   string  `json:"mark_sum,omitempty"`   // and the sum
}

// An OutboxEntry is an edit of this node that the master has not decided.
type OutboxEntry struct {
	Seq    crm.Seq      `json:"seq"`
	At     time.Time    `json:"at"`
	Actor  string       `json:"actor"`
	Intent string       `json:"intent"`
	Bytes  int          `json:"bytes"`
	Ops    []crm.OpText `json:"ops"`
}

// A Finding is something wrong that a check of the stored files found. Territory
// and Bucket say which part of the digest it concerns, if it does: at a replica
// that is what a repair would fetch again.
type Finding struct {
	Kind      string          `json:"kind"`
	Item      string          `json:"item"`
	Message   string          `json:"message"`
	Territory crm.TerritoryID `json:"territory,omitempty"`
	Bucket    *byte           `json:"bucket,omitempty"`
}

// A JoinToken is what lets one new node join; Token is a secret until used.
type JoinToken struct {
	ID      string    `json:"id"` // not secret; identifies the token in lists and for revocation
	Token   string    `json:"token"`
	Site    string    `json:"site"`
	Role    string    `json:"role"`
	Expires time.Time `json:"expires"`
}

// JoinTokenInfo describes a join token without its secret.
type JoinTokenInfo struct {
	ID      string    `json:"id"`
	Site    string    `json:"site"`
	Role    string    `json:"role" enum:"master,replica"`
	Status  string    `json:"status" enum:"open,used,revoked,expired"`
	Expires time.Time `json:"expires"`
}

// A Peer is a server of the masters' Raft configuration.
type Peer struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	Suffrage string `json:"suffrage"` // voter or nonvoter
	Leader   bool   `json:"leader"`
	Stale    bool   `json:"stale,omitempty"` // no leader confirms it: it is what the master that answers knew last
}

// A SimulatedLink is a simulated line between two sites.
type SimulatedLink struct {
	A         string  `json:"a"`
	B         string  `json:"b"`
	RTTMillis float64 `json:"rtt_ms"`
	Cut       bool    `json:"cut"`
	Bytes     int64   `json:"bytes"` // carried both ways
}

// OutcomeText is the master's verdict as the API writes it.
type OutcomeText struct {
	Kind    string   `json:"kind" enum:"accepted,merged,parked,rejected"` // accepted, merged, parked or rejected
	Rev     crm.Rev  `json:"rev"`
	Code    crm.Code `json:"code,omitempty"`
	Message string   `json:"message,omitempty"`
}

// Written is the answer to an edit.
type Written struct {
	Saved    string            `json:"saved" enum:"here,everywhere"` // here or everywhere
	Node     crm.NodeID        `json:"node"`
	Seq      crm.Seq           `json:"seq"`
	Outcome  *OutcomeText      `json:"outcome"`            // null until the master decided
	Warnings []Warning         `json:"warnings,omitempty"` // of what the author had better take back
	Record   json.RawMessage   `json:"record,omitempty"`   // of an edit of one record: as this node shows it now, null if deleted
	Records  []json.RawMessage `json:"records,omitempty"`  // of a mutation: the same for each of its records, in its order
}

// Health is the response of a probe that passed.
type Health struct {
	Status string `json:"status" enum:"live,ready"`
}

// A JoinTokenRequest asks for a token that lets one new node join.
type JoinTokenRequest struct {
	Site string    `json:"site"`
	Role string    `json:"role" enum:"master,replica"`
	TTL  *Duration `json:"ttl,omitempty" doc:"1h by default, at most 720h"`
}

// A TransferRequest hands the leadership over.
type TransferRequest struct {
	To string `json:"to,omitempty" doc:"Raft id of the new leader; by default Raft chooses"`
}

// A WanChange cuts or heals the simulated WAN.
type WanChange struct {
	Action string `json:"action" enum:"cut,heal"`
	Site   string `json:"site,omitempty" doc:"Required for cut; heal without it heals every link"`
}

// MaxProfile is the longest CPU profile.
const MaxProfile = 5 * time.Minute
