package server

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/app/fleet/syncstate"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A replica asks for the masters' view of the other nodes only for a client. For discovery, it asks again after
// livenessRefreshAge, and uses an answer until livenessMaxAge.
const (
	livenessRefreshAge = 15 * time.Second
	livenessMaxAge     = 30 * time.Second
)

// A healthMonitor collects the input of package health.
type healthMonitor struct {
	node    *Node
	disk    *monitor.Disk
	proxy   monitor.Proxy
	latency monitor.LatencyWindow

	// Only at a replica:
	lastLiveness atomic.Pointer[syncserver.Liveness]
	wanted       chan struct{} // asks RunAtReplica to update lastLiveness
}

// own returns this node's health. It is cheap enough for anonymous requests.
func (m *healthMonitor) own() api.Health {
	n := m.node
	s := health.Self{Now: n.env.Now(), NotReady: n.app.Ready(), Disk: m.disk.State(), CertExpiry: n.cert.ExpiresAt(),
		Other: n.problems.current()}
	if n.http != nil {
		s.Drained, s.AuditDelay = n.http.Serving().Drained(), n.audit.Stats().FlushLag
	}
	if report := n.keyChecker.report.Load(); report != nil {
		s.UnreadableValues, s.OrphanedValues = report.Unreadable(), report.Orphaned
	}
	if n.replica != nil {
		r := n.replica.Status()
		s.Sync, s.Lease, s.Lag = n.syncMonitor.Status(), n.lease.Status(), time.Duration(r.LagSeconds)*time.Second
		s.Damaged, s.RepairStuck, s.JournalCorrupt = len(r.Diverged) > 0 || r.Corruption != "", r.RepairStuck, r.JournalCorrupt
		s.SyncFailed, s.CaughtUp = r.SyncFailed, r.Connected && r.Cursor >= r.Revision
		if r.SwitchingTimeline || n.awaitsRecovery() {
			s.Other = append(s.Other, *health.AwaitingRecovery())
		}
		if !r.Connected {
			s.Refusal, s.ConnectErr = r.Code, r.Err
		}
	}
	return health.OfSelf(s)
}

// peers returns what this node knows about the other nodes of the fleet. It contacts none of them.
func (m *healthMonitor) peers(fleet discovery.Fleet, liveness syncserver.Liveness) map[crm.NodeID]health.Peer {
	n, now := m.node, m.node.env.Now()
	reports := map[crm.NodeID]monitor.Report{}
	if n.master != nil || n.fleetSync.fetchedWithin(reportsMaxAge) {
		for _, r := range n.nodeReports.List(now, false) {
			reports[r.Node] = r
		}
	}
	var leaderlessAsOf time.Time
	if n.master != nil && crm.CodeOf(n.master.Ready()) == crm.CodeNoLeader {
		leaderlessAsOf = n.master.Status().AsOf
	}
	observed, out := n.siteMonitor.Observed(), map[crm.NodeID]health.Peer{}
	for _, node := range fleet.Nodes {
		id := node.Node
		p := health.Peer{Now: now, Drained: node.Drain.Issued(), Frozen: observed[id].Frozen,
			Reachability: reachabilityOf(id, liveness), LastSeen: liveness.LastContact[id]}
		if r, ok := reports[id]; ok {
			p.Report, p.ReportedAt = &r.Health, r.ReportedAt
		}
		if !node.Master {
			p.Sync = syncstate.Remote(p.Reachability, reports[id].Health.Sync, observed[id].Status)
		}
		if !leaderlessAsOf.IsZero() {
			p = p.WithoutLeader(now.Sub(leaderlessAsOf))
		}
		out[id] = p
	}
	delete(out, n.id.Node)
	return out
}

// refresh returns the current liveness. A replica asks its upstream for that and the reports, for up to 2 seconds.
func (m *healthMonitor) refresh(ctx context.Context) syncserver.Liveness {
	if m.node.master != nil {
		return m.node.master.Liveness()
	}
	var reports sync.WaitGroup
	defer reports.Wait()
	reports.Go(func() { m.node.fleetSync.refresh(ctx, refreshTimeout) })
	return m.askLiveness(ctx)
}

func (m *healthMonitor) askLiveness(ctx context.Context) syncserver.Liveness {
	l := m.node.replica.Liveness(ctx)
	m.lastLiveness.Store(&l)
	return l
}

// cachedLiveness returns the last liveness if it is younger than maxAge, and otherwise the zero value.
func (m *healthMonitor) cachedLiveness(maxAge time.Duration) syncserver.Liveness {
	if m.node.master != nil {
		return m.node.master.Liveness()
	}
	if l := m.lastLiveness.Load(); l != nil && m.node.env.Now().Sub(l.At).Abs() < maxAge {
		return *l
	}
	return syncserver.Liveness{}
}

// RunAtReplica updates the liveness after discovery requests, until ctx ends.
func (m *healthMonitor) RunAtReplica(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.wanted:
			m.askLiveness(ctx)
		}
	}
}

// unavailable returns why clients of the site should avoid each node. A replica that serves those clients itself answers
// without waiting for the WAN.
func (m *healthMonitor) unavailable(ctx context.Context, fleet discovery.Fleet, site string) map[crm.NodeID]string {
	own := m.own()
	self, _ := fleet.Node(m.node.id.Node)
	lacksRole := slices.ContainsFunc(discovery.Roles, func(r discovery.Role) bool { return !self.LocalView().Serves(r) })
	switch isCurrent := !m.cachedLiveness(livenessRefreshAge).At.IsZero(); {
	case isCurrent:
	case site != self.Site || lacksRole || health.ClientBlocker(own) != nil:
		m.refresh(ctx)
	default:
		select {
		case m.wanted <- struct{}{}:
		default:
		}
	}
	reason := func(h api.Health) string {
		if p := health.ClientBlocker(h); p != nil {
			return string(p.Code)
		}
		return ""
	}
	out := map[crm.NodeID]string{m.node.id.Node: reason(own)}
	for id, p := range m.peers(fleet, m.cachedLiveness(livenessMaxAge)) {
		out[id] = reason(health.OfPeer(p))
		if own.Has(health.CodeOffline) && health.RestartBlocker(own) == nil { // a failed disk also ends the session
			out[id] = string(health.CodeUnreachable)
		}
	}
	return out
}
