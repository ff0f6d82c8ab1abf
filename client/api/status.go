package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Status is a node's current state, as returned by /api/v1/status. Exactly one of MasterStatus and
// ReplicaStatus is set.
type Status struct {
	Role            string     `json:"role" enum:"master,replica"` // master or replica
	Node            crm.NodeID `json:"node"`
	Site            string     `json:"site"`
	City            string     `json:"city,omitempty"`
	Cluster         string     `json:"cluster"`
	Version         string     `json:"version"` // version of the binary
	Ready           bool       `json:"ready"`
	FieldEncryption bool       `json:"field_encryption"`    // the node has the field encryption keys
	GossipKey       time.Time  `json:"gossip_key,omitzero"` // when the current gossip key took effect; omitted while the node uses the key it joined with
	NotReady        string     `json:"not_ready,omitempty"` // why the node is not ready
	Timeline        uint64     `json:"timeline,omitempty"`
	Revision        crm.Rev    `json:"revision"`       // the masters' latest revision known to this node
	AsOf            time.Time  `json:"as_of,omitzero"` // the node has everything committed up to this time
	LagSeconds      float64    `json:"lag_seconds"`    // time since AsOf
	Seq             crm.Seq    `json:"seq"`            // sequence number of this node's newest edit; at a master, its newest committed edit

	Time time.Time `json:"time,omitzero"` // the node's time, which new records and documents get

	UnreadableValues int `json:"unreadable_values,omitempty"` // encrypted values that the node cannot decrypt, as of its last background check
	OrphanedValues   int `json:"orphaned_values,omitempty"`   // encrypted values whose key the masters lack and this replica still has

	MailError      string    `json:"mail_error,omitempty"` // why the company's mail server took no email at this node's last attempt, within a day
	MailErrorSince time.Time `json:"mail_error_since,omitzero"`

	Health   HealthState   `json:"health" enum:"healthy,degraded,unavailable"` // Ready is false if it is unavailable
	Problems []NodeProblem `json:"problems,omitempty"`

	*MasterStatus
	*ReplicaStatus
}

// RoleHost is the role in the Status of a host, which has only its health, its version, and its URL as Site.
const RoleHost = "host"

// SetHealth sets the fields that follow from the node's health.
func (s *Status) SetHealth(h Health) {
	s.Health, s.Problems, s.Ready, s.NotReady = h.State, h.Problems, h.State != Unavailable, h.NotReady()
}

// A MasterStatus is the part of Status that only masters report.
type MasterStatus struct {
	Quota *OrgQuota `json:"quota,omitempty"` // only for a hosted organization
	Usage *OrgUsage `json:"usage,omitempty"` // only for a hosted organization

	Leader         crm.NodeID   `json:"leader,omitempty"` // 0 if no leader is known
	IsLeader       bool         `json:"is_leader"`
	ClusterVersion uint16       `json:"cluster_version"` // the protocol version that the masters have activated
	Sessions       int          `json:"sessions"`        // replicas connected to this master
	Frozen         []FrozenNode `json:"frozen,omitempty"`
	Backup         crm.Rev      `json:"backup"` // revision of the last announced backup; 0 if there is none
	BackupAt       time.Time    `json:"backup_at,omitzero"`
	NoBackupTarget bool         `json:"no_backup_target,omitempty"` // this master makes no scheduled backups
	NoRecoveryKey  bool         `json:"no_recovery_key,omitempty"`  // the master knows no key with which an admin can restore backups
	Store          StoreStatus  `json:"store"`
	Raft           RaftStatus   `json:"raft"`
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

// A ReplicaStatus is the part of Status that only replicas report.
type ReplicaStatus struct {
	Sync    SyncStatus   `json:"sync"`
	Traffic []TrafficDay `json:"traffic,omitempty"` // up to 31 days, oldest first

	SecondCopy CopyState `json:"second_copy,omitempty" enum:"current,writing,failed"` // empty without backup.target

	Connected               bool              `json:"connected"`
	Master                  string            `json:"master,omitempty"`           // address of the current or most recent upstream master or relay
	Tunnel                  string            `json:"tunnel,omitempty"`           // the master's URL, if the node syncs through it instead of the sync port
	Candidates              []CandidateStatus `json:"candidates,omitempty"`       // masters and relays that may serve this node
	UpstreamChanges         int               `json:"upstream_changes,omitempty"` // switches to a nearer upstream since the node started
	Relay                   *RelayStatus      `json:"relay,omitempty"`            // nil if this node is not a relay
	LastError               string            `json:"last_error,omitempty"`       // why the node has no sync session with an upstream
	Code                    crm.Code          `json:"code,omitempty"`             // error code of LastError
	RTTMillis               float64           `json:"rtt_ms,omitempty"`           // to the master; 0 if not measured
	OffsetMillis            float64           `json:"offset_ms,omitempty"`        // how far the master's clock is ahead of this node's
	DiskEncryption          string            `json:"disk_encryption,omitempty"`  // lock id of the encrypted disk; empty if disk encryption is off
	Lease                   *LeaseStatus      `json:"lease,omitempty"`            // nil if the masters have never issued a lease
	Cursor                  crm.Rev           `json:"cursor"`                     // the base has everything up to this revision
	Protocol                uint16            `json:"protocol,omitempty"`         // the protocol version last negotiated with the master
	CommittedSeq            crm.Seq           `json:"committed_seq"`              // this node's edits are committed up to this sequence number
	Outbox                  OutboxStatus      `json:"outbox"`
	WorkflowsWaiting        bool              `json:"workflows_waiting,omitempty"` // the node is offline, and a workflow is enabled
	Verified                crm.Rev           `json:"verified"`                    // the last revision at which the digests matched
	Diverged                []crm.TerritoryID `json:"diverged,omitempty"`          // territories that have diverged and are not repaired yet
	DivergedSince           time.Time         `json:"diverged_since,omitzero"`     // when the earliest of them was detected
	DivergedBuckets         int               `json:"diverged_buckets,omitempty"`  // digest buckets of those territories that are known to differ
	RepairStuck             bool              `json:"repair_stuck,omitempty"`      // repairs are not fixing the divergence
	Repaired                int               `json:"repaired,omitempty"`          // territories repaired since the node started
	RepairedRecords         int               `json:"repaired_records,omitempty"`  // records changed by the repairs counted in Repaired
	DiscardedCorruptRecords int               `json:"overwritten,omitempty"`       // corrupt records that were replaced or dropped before a repair
	Abandoned               int               `json:"abandoned,omitempty"`         // local edits that were corrupted before a master confirmed receiving them
	Corruption              string            `json:"damage,omitempty"`            // corruption of the journal or of the whole base
	// The masters were restored from a backup and the base is switching to their new timeline. Reads use the old
	// timeline until that completes.
	SwitchingTimeline bool    `json:"switching_timeline,omitempty"`
	Staged            crm.Rev `json:"staged,omitempty"` // the revision that a catch-up or bootstrap has reached
	Target            crm.Rev `json:"target,omitempty"` // the revision at which that catch-up or bootstrap will finish

	SealedKeys SealedKeys `json:"sealed_keys,omitzero"`
}

// A CandidateStatus is a possible upstream for this node.
type CandidateStatus struct {
	Address   string  `json:"address"`
	RTTMillis float64 `json:"rtt_ms,omitempty"` // smoothed; 0 if not measured
	InUse     bool    `json:"in_use,omitempty"`
	Down      bool    `json:"down,omitempty"` // it did not respond to the last attempt
}

// A RelayStatus is the state of a relay.
type RelayStatus struct {
	Address   string `json:"address"`
	Nodes     int    `json:"nodes"`                // number of connected downstream nodes
	LastError string `json:"last_error,omitempty"` // why the relay is unavailable

	NeedsSignInFor []string `json:"needs_signin_for,omitempty"` // sites that the relay cannot serve only because it does not hold their credentials
}

// An OutboxStatus summarizes the edits that the masters have not committed.
type OutboxStatus struct {
	Entries  int       `json:"entries"`
	Internal int       `json:"internal,omitempty" doc:"How many of the entries the node wrote about itself, rather than for a user"`
	Bytes    int       `json:"bytes"`
	Oldest   time.Time `json:"oldest,omitzero"`
}

// A FrozenNode is a node whose edits are refused until it is thawed.
type FrozenNode struct {
	Node   crm.NodeID `json:"node"`
	Site   string     `json:"site"`
	Reason string     `json:"reason"`
	Since  time.Time  `json:"since,omitzero"` // zero if unknown
}

// A RaftStatus is a master's Raft state.
type RaftStatus struct {
	State       string `json:"state"` // Leader, Follower, Candidate or Shutdown
	Term        string `json:"term"`
	Last        string `json:"last_log_index"`
	Applied     string `json:"applied_index"`
	LastContact string `json:"last_contact"` // time since the last contact with the leader
}

// A ConfirmClockRequest confirms a system clock that appears to be wrong, as it does after more than 7 days of downtime.
type ConfirmClockRequest struct {
	Time      time.Time `json:"time" doc:"The current time by the caller's clock; it confirms the system clock, or moves an estimate forward"`
	Automatic bool      `json:"automatic,omitempty" doc:"No user checked the time; it counts only from another machine, for up to 90 days of downtime"`
}
