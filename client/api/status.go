package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Status is how a node is now, as /api/v1/status writes it. Exactly one of
// MasterStatus and ReplicaStatus is there.
type Status struct {
	Role       string     `json:"role" enum:"master,replica"` // master or replica
	Node       crm.NodeID `json:"node"`
	Site       string     `json:"site"`
	City       string     `json:"city,omitempty"`
	Cluster    string     `json:"cluster"`
	Version    string     `json:"version"` // of the program
	Ready      bool       `json:"ready"`
	Sealing    bool       `json:"sealing"`             // it has the keys of sealed fields
	GossipKey  time.Time  `json:"gossip_key,omitzero"` // since when the key of gossip is in force; left out while it is that with which the node joined
	NotReady   string     `json:"not_ready,omitempty"` // why
	Timeline   uint64     `json:"timeline,omitempty"`
	Head       crm.Rev    `json:"head"`           // of the masters, as far as known here
	AsOf       time.Time  `json:"as_of,omitzero"` // everything decided by then is here
	LagSeconds float64    `json:"lag_seconds"`    // since AsOf
	Seq        crm.Seq    `json:"seq"`            // of this node's newest edit; at a master, of its newest decided one
	*MasterStatus
	*ReplicaStatus
}

// A MasterStatus is what only a master has to say.
type MasterStatus struct {
	Leader   crm.NodeID  `json:"leader,omitempty"` // 0: none is known
	Leads    bool        `json:"leads"`
	Level    uint16      `json:"level"`    // the version of the protocol that the masters have activated
	Sessions int         `json:"sessions"` // replicas connected to this master
	Frozen   []Frozen    `json:"frozen,omitempty"`
	Backup   crm.Rev     `json:"backup"` // what the last announced backup holds; 0: there is none
	BackupAt time.Time   `json:"backup_at,omitzero"`
	Store    StoreStatus `json:"store"`
	Raft     RaftStatus  `json:"raft"`
}

// A StoreStatus is the state of a database file and of its commits since the
// node started. Times are in milliseconds.
type StoreStatus struct {
	Bytes            int64   `json:"bytes"`
	FreePages        int     `json:"free_pages"`
	OpenReads        int     `json:"open_reads"`
	Commits          uint64  `json:"commits"`
	LastCommitMillis float64 `json:"last_commit_ms"`
	MeanCommitMillis float64 `json:"mean_commit_ms"`
	MaxCommitMillis  float64 `json:"max_commit_ms"`
}

// A ReplicaStatus is what only a replica has to say.
type ReplicaStatus struct {
	Connected       bool              `json:"connected"`
	Master          string            `json:"master,omitempty"`     // address of the master or relay in session, or of the last one
	Candidates      []CandidateStatus `json:"candidates,omitempty"` // masters and relays that may serve this node
	Moves           int               `json:"moves,omitempty"`      // sessions left for a nearer one of them, since the node started
	Relay           *RelayStatus      `json:"relay,omitempty"`      // nil: it serves no other
	Trouble         string            `json:"trouble,omitempty"`    // why there is no session
	Code            crm.Code          `json:"code,omitempty"`       // of Trouble
	RTTMillis       float64           `json:"rtt_ms,omitempty"`     // to the master; 0: unmeasured
	OffsetMillis    float64           `json:"offset_ms,omitempty"`  // how far the master's clock is ahead
	Vault           string            `json:"vault,omitempty"`      // lock of the node's vault; empty: its data lie on the disk as they are
	Lease           *LeaseStatus      `json:"lease,omitempty"`      // nil: the masters have never signed one
	Cursor          crm.Rev           `json:"cursor"`               // the base holds everything up to here
	Protocol        uint16            `json:"protocol,omitempty"`   // the version spoken with the master last
	Decided         crm.Seq           `json:"decided"`              // this node's edits up to here are decided
	Outbox          OutboxStatus      `json:"outbox"`
	Verified        crm.Rev           `json:"verified"`                   // the last Rev at which digests were compared and equal
	Suspect         []crm.TerritoryID `json:"suspect,omitempty"`          // territories found to differ, not repaired yet
	SuspectSince    time.Time         `json:"suspect_since,omitzero"`     // the first of them
	SuspectBuckets  int               `json:"suspect_buckets,omitempty"`  // of them known to be wrong
	Stuck           bool              `json:"stuck,omitempty"`            // repairs do not cure them
	Repaired        int               `json:"repaired,omitempty"`         // territories repaired since the node started
	RepairedRecords int               `json:"repaired_records,omitempty"` // that these repairs changed
	Overwritten     int               `json:"overwritten,omitempty"`      // damaged records that were replaced or dropped before a repair
	GivenUp         int               `json:"given_up,omitempty"`         // own edits whose bytes were damaged before it was known that a master has them
	Damage          string            `json:"damage,omitempty"`           // of the journal, or of the base as a whole
	Moving          bool              `json:"moving,omitempty"`           // the base goes over to the timeline of restored masters: the one before is shown until it has
	Staged          crm.Rev           `json:"staged,omitempty"`           // a catch-up or bootstrap has come this far
	Target          crm.Rev           `json:"target,omitempty"`           // where it leads
}

// A LeaseStatus says what people may do at the node by the lease that masters have signed.
type LeaseStatus struct {
	State       string  `json:"state" enum:"open,read_only,locked"`
	LeftSeconds float64 `json:"left_seconds"` // until it is read-only; negative since then
}

// A CandidateStatus is a node that may serve this one.
type CandidateStatus struct {
	Address   string  `json:"address"`
	RTTMillis float64 `json:"rtt_ms,omitempty"` // smoothed; 0: unmeasured
	InUse     bool    `json:"in_use,omitempty"`
	Down      bool    `json:"down,omitempty"` // it did not answer when it was last asked
}

// A RelayStatus says how a relay serves.
type RelayStatus struct {
	Address string `json:"address"`
	Nodes   int    `json:"nodes"`             // in session
	Trouble string `json:"trouble,omitempty"` // why nobody is served
}

// An OutboxStatus sums up the edits that no master has decided.
type OutboxStatus struct {
	Entries int       `json:"entries"`
	Bytes   int       `json:"bytes"`
	Oldest  time.Time `json:"oldest,omitzero"`
}

// A Frozen is a node whose edits are refused until it is thawed.
type Frozen struct {
	Node   crm.NodeID `json:"node"`
	Site   string     `json:"site"`
	Reason string     `json:"reason"`
	Since  time.Time  `json:"since,omitzero"` // zero: unknown
}

// A RaftStatus is a master's part in Raft.
type RaftStatus struct {
	State   string `json:"state"` // Leader, Follower, Candidate or Shutdown
	Term    string `json:"term"`
	Last    string `json:"last_log_index"`
	Applied string `json:"applied_index"`
	Contact string `json:"last_contact"` // since the leader was heard
}
