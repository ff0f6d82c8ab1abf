package server

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/replica"
)

// Status returns how the node is now.
func (n *Node) Status(context.Context) (api.Status, error) {
	s := api.Status{Role: string(n.id.Role), Node: n.id.Node, Site: n.id.Site, City: n.set.City, Cluster: n.id.Cluster, Version: n.env.Version}
	if n.master != nil {
		ofMaster(&s, n.master.Status())
	} else {
		ofReplica(&s, n.replica.Status())
		if v, err := fscrypt.Find(n.set.Dir, nil); v != nil && err == nil {
			s.Vault = v.Lock().String()
		}
		if l := n.lease.status(); l.known {
			s.Lease = &api.LeaseStatus{State: l.String(), LeftSeconds: l.left.Seconds()}
		}
	}
	if err := n.bare().Ready(); err != nil {
		s.NotReady = err.Error()
	}
	s.Ready = s.NotReady == ""
	s.Sealing = n.keys.Ring().Current(n.env.Now()) != nil
	s.GossipKey = n.gossipKeys.since()
	if !s.AsOf.IsZero() {
		s.LagSeconds = max(0, n.env.Now().Sub(s.AsOf).Seconds())
	}
	return s, nil
}

func ofMaster(s *api.Status, m master.Status) {
	s.Timeline, s.Head, s.AsOf, s.Seq = m.Timeline, m.Head, m.AsOf, m.Seq
	st := m.Store
	s.MasterStatus = &api.MasterStatus{Leader: m.Leader, Leads: m.Leads, Level: m.Level, Sessions: m.Sessions, Frozen: m.Frozen, Backup: m.Backup, BackupAt: m.BackupAt, Raft: m.Raft, Store: api.StoreStatus{
		Bytes: st.Bytes, FreePages: st.FreePages, OpenReads: st.OpenReads, Commits: st.Commits,
		LastCommitMillis: milliseconds(st.LastCommit), MaxCommitMillis: milliseconds(st.MaxCommit),
		MeanCommitMillis: milliseconds(st.TotalCommit / time.Duration(max(st.Commits, 1))),
	}}
}

func ofReplica(s *api.Status, r replica.Status) {
	s.Timeline, s.Head, s.AsOf, s.Seq = r.Timeline, r.Head, r.AsOf, r.Seq
	s.ReplicaStatus = &api.ReplicaStatus{
		Connected: r.Connected, Master: r.Master, Trouble: r.Trouble, Code: r.Code, RTTMillis: milliseconds(r.RTT), OffsetMillis: milliseconds(r.Offset),
		Cursor: r.Cursor, Protocol: r.Protocol, Decided: r.Decided, Outbox: api.OutboxStatus(r.Outbox), Verified: r.Verified, Suspect: r.Suspect, SuspectSince: r.SuspectSince, SuspectBuckets: r.SuspectBuckets, Stuck: r.Stuck,
		Repaired: r.Repaired, RepairedRecords: r.RepairedRecords, Overwritten: r.Overwritten, GivenUp: r.GivenUp, Damage: r.Damage, Moving: r.Moving, Staged: r.Staged, Target: r.Target,
		Moves: r.Moves, Relay: (*api.RelayStatus)(r.Relay),
	}
	for _, c := range r.Candidates {
		s.Candidates = append(s.Candidates, api.CandidateStatus{Address: c.Address, RTTMillis: milliseconds(c.RTT), InUse: c.InUse, Down: c.Down})
	}
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
