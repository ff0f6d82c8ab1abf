package master

import (
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Status is the current state of a master. Zero values mean unknown or never.
type Status struct {
	Cluster        string           `json:"cluster"`
	Site           string           `json:"site"`
	City           string           `json:"city,omitempty"`
	Node           crm.NodeID       `json:"node"`
	Ready          bool             `json:"ready"`
	LastError      string           `json:"last_error,omitempty"` // why it is not ready
	Leader         crm.NodeID       `json:"leader,omitempty"`
	IsLeader       bool             `json:"is_leader"`
	ClusterVersion uint16           `json:"cluster_version"` // the active cluster version
	Timeline       uint64           `json:"timeline,omitempty"`
	Revision       crm.Rev          `json:"revision"` // the last revision committed on this master
	Backup         crm.Rev          `json:"backup"`   // revision of the last announced backup; 0 if there is none
	BackupAt       time.Time        `json:"backup_at,omitzero"`
	AsOf           time.Time        `json:"as_of,omitzero"` // this master has everything that was committed by this time
	Seq            crm.Seq          `json:"seq"`            // sequence number of this master's latest committed edit
	Sessions       int              `json:"sessions"`       // replicas connected to this master
	Frozen         []api.FrozenNode `json:"frozen,omitempty"`
	Store          store.Stats      `json:"store"`
	Raft           api.RaftStatus   `json:"raft"`
}

// Status returns this master's current status.
func (m *Master) Status() Status {
	s := Status{Cluster: m.id.Cluster, Site: m.id.Site, City: m.cfg.City, Node: m.node, Revision: m.raftNode.Head(), AsOf: m.reader.asOf(),
		Sessions: m.liveness.countLiveSessions(), Store: m.raftNode.DB().Stats()}
	leader, _, self := m.raftNode.Leader()
	s.Leader, s.IsLeader = raftnode.NodeOf(leader), self
	stats := m.raftNode.Stats()
	s.Raft = api.RaftStatus{
		State:       stats["state"],
		Term:        stats["term"],
		Last:        stats["last_log_index"],
		Applied:     stats["applied_index"],
		LastContact: stats["last_contact"],
	}
	if err := m.Ready(); err != nil {
		s.LastError = err.Error()
	}
	s.Ready = s.LastError == ""
	err := m.raftNode.DB().View(func(tx *store.Tx) (err error) {
		f, err := m.reader.freshness(tx)
		if err != nil {
			return err
		}
		s.Timeline, s.Seq = f.Timeline, f.Seq
		if s.Frozen, err = m.frozenNodes(tx); err != nil {
			return err
		}
		if s.ClusterVersion, err = syncserver.ReadClusterVersion(tx); err != nil {
			return err
		}
		b, err := syncserver.ReadBackupCoverage(tx)
		if b.Rev != 0 {
			s.Backup, s.BackupAt = b.Rev, time.UnixMilli(b.TakenMillis).UTC()
		}
		return err
	})
	if err != nil && s.LastError == "" {
		s.LastError = err.Error()
	}
	return s
}

// Ready returns nil if this master can serve reads and writes. Otherwise it returns an error with code
// unavailable or no_leader that explains what it is waiting for.
func (m *Master) Ready() error {
	if m.raftNode.Head() == 0 {
		const message = "this master has no data yet and is waiting for the other masters or for `tradepost init`; " +
			"if all masters were lost, stop it and run `tradepost backup restore`"
		return &crm.Error{Code: crm.CodeUnavailable, Op: "serve", Message: message}
	}
	if id, _, _ := m.raftNode.Leader(); id == "" {
		return syncserver.NoLeaderError("serve")
	}
	if m.bootstrapping.Load() {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "serve", Message: "the cluster is being created; try again in a few seconds"}
	}
	return nil
}

// FileStats returns statistics about the master's database file.
func (m *Master) FileStats() store.Stats { return m.raftNode.DB().Stats() }

// UsedBytes is [store.DB.UsedBytes] of the master's database.
func (m *Master) UsedBytes() (int64, error) { return m.raftNode.DB().UsedBytes() }

// CA returns the cluster's certificate authority, which issues extension codes.
func (m *Master) CA() *auth.CA { return m.cfg.CA }
