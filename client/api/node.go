package api

import (
	"encoding/json"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A NodeReport is the status that a node reports to the other nodes. Zero values are omitted.
type NodeReport struct {
	Version              string    `json:"version"`                   // version of the binary
	DrainBlockers        string    `json:"drain_blockers,omitempty"`  // what is blocking a drain
	Requests             float64   `json:"request_rate,omitempty"`    // client requests per second, averaged over about 30 seconds
	IsLeader             bool      `json:"is_leader,omitempty"`       // masters only
	Connected            bool      `json:"connected,omitempty"`       // connected to its upstream; this field and those through Lease are for replicas only
	Upstream             string    `json:"upstream,omitempty"`        // sync address of the current or most recent upstream master or relay
	UpstreamRTTMillis    float64   `json:"upstream_rtt_ms,omitempty"` // round-trip time to the upstream
	LastError            string    `json:"last_error,omitempty"`      // error code that explains why it has no sync session with an upstream
	LagSeconds           float64   `json:"lag_seconds,omitempty"`     // how far its data lags behind the masters
	Pending              int       `json:"pending,omitempty"`         // edits that the masters have not committed
	OldestPending        time.Time `json:"oldest_pending,omitzero"`   // when the oldest pending edit was made
	Diverged             bool      `json:"diverged,omitempty"`        // some records differ from the masters' and are being repaired
	Lease                string    `json:"lease,omitempty" enum:"open,expiring,read_only,locked"`
	LeaseSeconds         float64   `json:"lease_seconds,omitempty"` // time until the node becomes read-only; negative once it is
	Records              int       `json:"records,omitempty"`       // excluding the cluster's system records
	DiskUsed             int64     `json:"disk_used,omitempty"`     // size of the data directory in bytes
	DiskFree             int64     `json:"disk_free,omitempty"`     // bytes
	CertificateExpiresAt time.Time `json:"certificate_expires_at,omitzero"`
	Clock                time.Time `json:"clock,omitzero"` // the node's own clock, to the second

	Latency Latency `json:"latency,omitzero"` // of its users' recent requests

	Problems    []NodeProblem `json:"problems,omitempty"`    // see Status.Problems
	SecondCopy  bool          `json:"second_copy,omitempty"` // the node is a replica that is set up to keep one
	SystemClock time.Time     `json:"system_clock,omitzero"` // set if it appears to be wrong; Clock is then an estimate

	OfflineUnlock string `json:"offline_unlock,omitempty" enum:"tpm,password,unlock_key,none"` // see [SealedKeys.Method]

	Sync    SyncStatus   `json:"sync,omitzero"`     // replicas only
	Traffic []TrafficDay `json:"traffic,omitempty"` // replicas only: up to 31 days, oldest first; other replicas do not receive it

	Verified       crm.Rev `json:"verified,omitempty"`         // replicas only: the last revision at which its digests matched the masters'
	StateHashIndex uint64  `json:"state_hash_index,omitempty"` // masters only: the Raft index of its latest state hash
	StateHash      string  `json:"state_hash,omitempty"`       // the state hash at that index
}

// An OutboxEntry is a local edit that the masters have not committed yet.
type OutboxEntry struct {
	Seq    crm.Seq      `json:"seq"`
	At     time.Time    `json:"at"`
	Actor  string       `json:"actor"`
	Intent string       `json:"intent"`
	Bytes  int          `json:"bytes"`
	Ops    []crm.OpJSON `json:"ops"`
}

// A Finding is a problem found by an integrity check of the stored files. Territory and Bucket identify
// the affected part of the digest, if any. At a replica, a repair would fetch that part again.
type Finding struct {
	Kind      string          `json:"kind"`
	Item      string          `json:"item"`
	Message   string          `json:"message"`
	Territory crm.TerritoryID `json:"territory,omitempty"`
	Bucket    *byte           `json:"bucket,omitempty"`
}

// A NewNode is a request to add a node. For an existing site, City and the territories must be empty or match it.
type NewNode struct {
	Site string    `json:"site"`
	Role string    `json:"role,omitempty" enum:"replica,relay,master,nonvoter" doc:"replica by default"`
	URL  string    `json:"url,omitempty" doc:"URL that the node must have; by default it declares its own"`
	TTL  *Duration `json:"ttl,omitempty" doc:"How long the token is valid; 1h by default, at most 720h"`

	City           string   `json:"city,omitempty" doc:"Required to create the site"`
	Territories    []string `json:"territories,omitempty" doc:"Existing territories of a new site; by default a branch gets a new one"`
	AllTerritories bool     `json:"all_territories,omitempty" doc:"Give a new site all territories that exist now"`
	TerritoryName  string   `json:"territory_name,omitempty" doc:"Display name of the new territory; by default derived from the site"`
}

// A JoinToken lets one new node join the cluster. Token and Command must be kept secret until they are used.
type JoinToken struct {
	JoinTokenInfo
	Token     string `json:"token"`
	Command   string `json:"command" doc:"Shell command that joins and starts the node"`
	Replaced  bool   `json:"replaced,omitempty" doc:"An earlier token of the same node was revoked"`
	LocalOnly bool   `json:"local_only,omitempty" doc:"The masters have only loopback addresses"`

	SiteCreated bool     `json:"site_created,omitempty"`
	City        string   `json:"city,omitempty"`
	Country     string   `json:"country,omitempty"`
	TimeZone    string   `json:"time_zone,omitempty"`
	Territories []string `json:"territories,omitempty"`
}

// JoinTokenInfo describes a join token without its secret.
type JoinTokenInfo struct {
	ID        string     `json:"id"`
	Site      string     `json:"site"`
	Role      string     `json:"role" enum:"replica,relay,master,nonvoter"`
	URL       string     `json:"url,omitempty"`
	Status    string     `json:"status" enum:"open,used,revoked,expired"`
	ExpiresAt time.Time  `json:"expires_at"`
	Node      crm.NodeID `json:"node,omitempty" doc:"The node that joined with the token"`
}

// A Peer is a server in the masters' Raft configuration.
type Peer struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	Suffrage string `json:"suffrage"` // voter or nonvoter
	Leader   bool   `json:"leader"`
	Stale    bool   `json:"stale,omitempty"` // no leader confirmed this; it is the responding master's last known state
}

// A SimulatedLink is a simulated WAN link between two sites.
type SimulatedLink struct {
	A         string  `json:"a"`
	B         string  `json:"b"`
	RTTMillis float64 `json:"rtt_ms"`
	Cut       bool    `json:"cut"`
	Satellite bool    `json:"satellite,omitempty"`
	Bytes     int64   `json:"bytes"` // total in both directions
}

// An Outcome is the masters' decision on an edit.
type Outcome struct {
	Kind    string   `json:"kind" enum:"accepted,merged,parked,rejected"` // accepted, merged, parked or rejected
	Rev     crm.Rev  `json:"rev"`
	Code    crm.Code `json:"code,omitempty"`
	Message string   `json:"message,omitempty"`
}

// A WriteResult is the response to an edit.
type WriteResult struct {
	Saved    string            `json:"saved" enum:"local,committed"` // local until the masters commit the edit
	Node     crm.NodeID        `json:"node"`
	Seq      crm.Seq           `json:"seq"`
	Outcome  *Outcome          `json:"outcome"`            // null until the masters commit the edit
	Warnings []Warning         `json:"warnings,omitempty"` // warnings about values in the edit that the author should consider removing
	Record   json.RawMessage   `json:"record,omitempty"`   // for a single-record edit: the record's current state at this node; null if deleted
	Records  []json.RawMessage `json:"records,omitempty"`  // for a mutation: the current state of each of its records, in order

	Withheld crm.Code `json:"withheld,omitempty" doc:"Set if the records have no fields because of the read quota: the code with which a read would fail"`
}

// A TransferLeaderRequest transfers Raft leadership.
type TransferLeaderRequest struct {
	To string `json:"to,omitempty" doc:"Raft id of the new leader; by default Raft chooses"`
}

// A WanChange disconnects a site from the simulated WAN ("cut"), puts it on a slow link that resets
// ("satellite"), or restores its normal link ("heal").
type WanChange struct {
	Action string `json:"action" enum:"cut,satellite,heal"`
	Site   string `json:"site,omitempty" doc:"Required for cut and satellite. If omitted for heal, all links are restored."`
}

// MaxProfileDuration is the maximum duration of a CPU profile.
const MaxProfileDuration = 5 * time.Minute
