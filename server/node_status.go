package server

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/monitor"
)

func (n *Node) openMonitor() {
	c := monitor.Config{
		Node: n.id.Node, Site: n.id.Site, Dir: n.settings.Dir,
		RaiseAlert: n.app.RaiseAlert, Now: n.env.Now, Logger: n.log(),
	}
	if n.master != nil {
		n.siteMonitor = monitor.NewMaster(c, n.master, &n.nodeReports)
	} else {
		n.syncMonitor = monitor.NewReplica(c, n.replica, n.blobs, n.traffic)
	}
}

// Status returns the node's current status.
func (n *Node) Status(ctx context.Context) (api.Status, error) {
	s := api.Status{Role: string(n.id.Role), Node: n.id.Node, Site: n.id.Site, City: n.settings.City, Cluster: n.id.Cluster, Version: n.env.Version}
	if n.master != nil {
		fillMasterStatus(&s, n.master.Status())
		s.UnexportedKeys = n.keys.Ring().Unexported()
		if n.env.Hosted {
			usage, _ := Hosted{n}.Usage(ctx) // a node that cannot count its users must still report its status
			s.Quota, s.Usage = &n.env.Quota, &usage
		}
	} else {
		r := n.replica.Status()
		fillReplicaStatus(&s, r)
		s.Sync, s.Traffic = n.syncMonitor.Status(), n.syncMonitor.TrafficDays()
		s.Relay = n.relayStatus(r.Relay)
		if encDir, err := fscrypt.Find(n.settings.Dir, nil); encDir != nil && err == nil {
			s.DiskEncryption = encDir.KeyID().String()
		}
		s.Lease = n.lease.Status()
	}
	if err := n.backend().Ready(); err != nil {
		s.NotReady = err.Error()
	}
	s.Ready = s.NotReady == ""
	s.FieldEncryption = n.keys.Ring().ActiveRoot(n.env.Now()) != nil
	n.keyChecker.fillStatus(&s)
	s.GossipKey = n.gossipKeys.activeSince()
	if s.AsOf.IsZero() && s.ReplicaStatus != nil && s.Cursor > 0 {
		s.AsOf = n.syncMonitor.SavedAsOf()
	}
	if !s.AsOf.IsZero() {
		s.LagSeconds = max(0, n.env.Now().Sub(s.AsOf).Seconds())
	}
	return s, nil
}

func fillMasterStatus(s *api.Status, m master.Status) {
	s.Timeline, s.Revision, s.AsOf, s.Seq = m.Timeline, m.Revision, m.AsOf, m.Seq
	st := m.Store
	s.MasterStatus = &api.MasterStatus{
		Leader:         m.Leader,
		IsLeader:       m.IsLeader,
		ClusterVersion: m.ClusterVersion,
		Sessions:       m.Sessions,
		Frozen:         m.Frozen,
		Backup:         m.Backup,
		BackupAt:       m.BackupAt,
		Raft:           m.Raft,
		Store: api.StoreStatus{
			Bytes: st.Bytes, FreePages: st.FreePages, OpenReads: st.OpenReads, Commits: st.Commits,
			LastCommitMillis: milliseconds(st.LastCommit), MaxCommitMillis: milliseconds(st.MaxCommit),
			MeanCommitMillis: milliseconds(st.TotalCommit / time.Duration(max(st.Commits, 1))),
		},
	}
}

func fillReplicaStatus(s *api.Status, r replica.Status) {
	s.Timeline, s.Revision, s.AsOf, s.Seq = r.Timeline, r.Revision, r.AsOf, r.Seq
	s.ReplicaStatus = &api.ReplicaStatus{
		Connected:               r.Connected,
		Master:                  r.Master,
		LastError:               r.LastError,
		Code:                    r.Code,
		RTTMillis:               milliseconds(r.RTT),
		OffsetMillis:            milliseconds(r.ClockOffset),
		Cursor:                  r.Cursor,
		Protocol:                r.Protocol,
		CommittedSeq:            r.CommittedSeq,
		Outbox:                  api.OutboxStatus(r.Outbox),
		Verified:                r.VerifiedRev,
		Diverged:                r.Diverged,
		DivergedSince:           r.DivergedSince,
		DivergedBuckets:         r.DivergedBuckets,
		RepairStuck:             r.RepairStuck,
		Repaired:                r.RepairedTerritories,
		RepairedRecords:         r.RepairedRecords,
		DiscardedCorruptRecords: r.DiscardedCorruptRecords,
		Abandoned:               r.AbandonedEdits,
		Corruption:              r.Corruption,
		SwitchingTimeline:       r.SwitchingTimeline,
		Staged:                  r.StagedRev,
		Target:                  r.TargetRev,
		UpstreamChanges:         r.UpstreamChanges,
	}
	for _, c := range r.Candidates {
		s.Candidates = append(s.Candidates, api.CandidateStatus{Address: c.Address, RTTMillis: milliseconds(c.RTT), InUse: c.InUse, Down: c.Down})
	}
}

// relayStatus returns nil if r is nil.
func (n *Node) relayStatus(r *replica.RelayStatus) *api.RelayStatus {
	if r == nil {
		return nil
	}
	s := &api.RelayStatus{Address: r.Address, Nodes: r.Nodes, LastError: r.LastError}
	if s.LastError != "" {
		return s
	}
	if self, err := n.replica.Server().NodeStatus(n.id.Node); err != nil {
		s.LastError = err.Error()
	} else {
		s.NeedsSignInFor = self.Membership.SitesNeedingCredentials(n.id.Node)
	}
	return s
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
