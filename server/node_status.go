package server

import (
	"context"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/workflow"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/internal/platform"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/store"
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
	s.Time = n.env.Now().UTC()
	if s.City == "" {
		s.City = siteCity(ctx, n.backend(), s.Site)
	}
	if n.master != nil {
		fillMasterStatus(&s, n.master.Status())
		s.NoBackupTarget = n.backups == nil && !n.env.Hosted
		s.NoRecoveryKey = n.keys.Ring().RecoveryKey().Public == ""
		if n.env.Hosted {
			usage, _ := Hosted{n}.Usage(ctx) // a node that cannot count its users must still report its status
			s.Quota, s.Usage = &n.env.Quota, &usage
		}
	} else {
		r := n.replica.Status()
		fillReplicaStatus(&s, r)
		s.Sync, s.Traffic = n.syncMonitor.Status(), n.syncMonitor.TrafficDays()
		s.SealedKeys = n.sealedKeys.Status()
		s.Relay, s.Tunnel = n.relayStatus(r.Relay), n.dialer.TunnelURL(r.Master)
		if encDir, err := fscrypt.Find(n.settings.Dir, nil); encDir != nil && err == nil {
			s.DiskEncryption = encDir.KeyID().String()
		}
		s.Lease, s.SecondCopy = n.lease.Status(), n.secondCopy.State()
		if r.Ready && !r.Connected {
			_, _ = n.replica.Read(ctx, app.Local, func(rd *store.Reader) (err error) { // unreadable data must not hide the status
				s.WorkflowsWaiting, err = workflow.AnyEnabled(rd)
				return err
			})
		}
	}
	s.SetHealth(n.health.own())
	s.FieldEncryption = n.keys.CheckCanEncrypt() == nil
	n.keyChecker.fillStatus(&s)
	if n.app != nil {
		outgoing.AddStatus(n.app, &s)
	}
	s.GossipKey = n.gossipKeys.activeSince()
	if s.AsOf.IsZero() && s.ReplicaStatus != nil && s.Cursor > 0 {
		s.AsOf = n.replica.SavedAsOf()
	}
	if s.ReplicaStatus != nil {
		for _, t := range []*time.Time{&s.AsOf, &s.Outbox.Oldest} {
			if t.Round(0).Sub(n.env.Now()) > crm.MaxClockError { // the clock was ahead, so the time is unknown
				*t = time.Time{}
			}
		}
	}
	if !s.AsOf.IsZero() {
		s.LagSeconds = max(0, n.env.Now().Sub(s.AsOf).Seconds())
	}
	return s, nil
}

// siteCity returns "" if the site cannot be read, because missing or unreadable data must not hide the status.
func siteCity(ctx context.Context, node app.Node, name string) (city string) {
	_, _ = node.Read(ctx, app.Local, func(rd *store.Reader) error {
		site, err := crm.SiteByName(rd, name)
		if site != nil {
			city = site.Value(crm.SiteCity).Str()
		}
		return err
	})
	return city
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
	if r.Connected { // heartbeats count whole milliseconds, and 0 would mean not measured
		r.RTT = max(r.RTT, time.Millisecond)
	}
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

// report returns what this node tells the other nodes about itself.
func (n *Node) report(ctx context.Context) (api.NodeReport, error) {
	s, err := n.Status(ctx)
	if err != nil {
		return api.NodeReport{}, err
	}
	report := api.NodeReport{Version: s.Version, LagSeconds: s.LagSeconds, CertificateExpiresAt: n.cert.ExpiresAt().UTC()}
	report.Clock = n.env.Now().UTC().Truncate(time.Second)
	if clock := n.clock.State(); clock.Estimated() {
		report.SystemClock = clock.System.UTC().Truncate(time.Second)
	}
	report.Problems, report.SecondCopy = s.Problems, n.secondCopy != nil
	report.DrainBlockers = n.commands.drainWaitReason()
	if r := s.ReplicaStatus; r != nil {
		report.Connected, report.Upstream, report.UpstreamRTTMillis, report.LastError = r.Connected, r.Master, r.RTTMillis, string(r.Code)
		report.Pending, report.OldestPending, report.Diverged = r.Outbox.Entries, r.Outbox.Oldest, len(r.Diverged) > 0
		if s.FieldEncryption {
			report.OfflineUnlock = r.SealedKeys.Method()
		}
		report.Verified, report.Sync, report.Traffic = r.Verified, r.Sync, r.Traffic
		if r.Lease != nil {
			report.Lease, report.LeaseSeconds = r.Lease.State, r.Lease.RemainingSeconds
		}
	} else {
		report.IsLeader = s.IsLeader
		if hashes := n.master.Checkpoints(); len(hashes) > 0 {
			report.StateHashIndex, report.StateHash = hashes[len(hashes)-1].RaftIndex, hashes[len(hashes)-1].Sum
		}
	}
	report.Requests = n.prober.RequestRate()
	report.Latency = n.health.latency.Latency()
	// A failed write reports a full disk before the next probe does, so the probe's figure could contradict it.
	if report.DiskFree, _, err = platform.DiskSpace(n.settings.Dir); err != nil {
		report.DiskFree = n.health.disk.State().Free
	}
	err = filepath.WalkDir(n.settings.Dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if info, statErr := d.Info(); statErr == nil {
				report.DiskUsed += info.Size()
			}
		}
		return nil // files may be removed during the walk
	})
	notReady := n.backend().Ready()
	if err != nil || notReady != nil && crm.CodeOf(notReady) != crm.CodeNoLeader { // counting needs no leader
		return report, err
	}
	_, err = n.backend().Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
		report.Records = 0
		for _, e := range r.Schema().Entities {
			if e.System {
				continue
			}
			count, err := r.Count(e.ID)
			if err != nil {
				return err
			}
			report.Records += count
		}
		return nil
	})
	if crm.CodeOf(err) == crm.CodeCorrupt { // the report is how the masters learn of the damage
		report.Records = 0
		return report, nil
	}
	return report, err
}
