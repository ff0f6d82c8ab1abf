package master

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// updateGauges sets the gauges from this master's current state.
func (m *Master) updateGauges() {
	metrics := m.cfg.Metrics
	leader, _, self := m.raftNode.Leader()
	metrics.isLeader.Set(meter.BoolValue(self))
	metrics.hasLeader.Set(meter.BoolValue(leader != ""))
	if term, err := strconv.ParseFloat(m.raftNode.Stats()["term"], 64); err == nil {
		metrics.term.Set(term)
	}
	metrics.protocol.Set(float64(m.cfg.Protocol))
	metrics.appliedIndex.Set(float64(m.raftNode.Head()))
	metrics.lagSeconds.Set(meter.SecondsSince(m.reader.asOf(), m.now()))
	metrics.sessions.Set(float64(len(m.server.Sessions())))
	if err := errors.Join(m.updateReplicaGauges(), m.updateClusterGauges(), metrics.raft.UpdateGauges(m.raftNode)); err != nil {
		m.log.Warn("failed to collect some metrics", "error", err)
	}
}

// updateReplicaGauges sets the gauges for every active replica, including those that are offline or
// connected to another node.
func (m *Master) updateReplicaGauges() error {
	list, err := m.Members(context.Background())
	metrics := m.cfg.Metrics
	for _, v := range []*prometheus.GaugeVec{metrics.peerLag, metrics.peerAge, metrics.peerFrozen} {
		v.Reset() // drop the series of removed replicas
	}
	for _, r := range list {
		if r.Role != auth.RoleReplica || !r.Active {
			continue
		}
		metrics.peerLag.WithLabelValues(r.Site).Set(float64(r.LagRevs))
		metrics.peerAge.WithLabelValues(r.Site).Set(meter.SecondsSince(r.LastSeen, m.now()))
		metrics.peerFrozen.WithLabelValues(r.Site).Set(meter.BoolValue(r.Frozen != ""))
	}
	return errors.Join(err, m.updateLeaseGauges(list))
}

// updateClusterGauges sets the cluster-wide gauges from the committed state.
func (m *Master) updateClusterGauges() error {
	return m.raftNode.DB().View(func(tx *store.Tx) error {
		b, err1 := syncserver.ReadBackupCoverage(tx)
		clusterVersion, err2 := syncserver.ReadClusterVersion(tx)
		lineage, err3 := tx.Lineage()
		m.cfg.Metrics.backupTimestamp.Set(float64(b.TakenMillis) / 1000)
		m.cfg.Metrics.clusterVersion.Set(float64(clusterVersion))
		m.cfg.Metrics.timeline.Set(float64(lineage.Timeline))
		return errors.Join(err1, err2, err3)
	})
}

// RoundTrips returns the wan_rtt_seconds histograms, labeled by peer_site and proto.
func (m *Master) RoundTrips() prometheus.ObserverVec { return m.cfg.Metrics.rtt }

// updateLeaseGauges estimates the lease of each site from its replicas' last contact. The estimate is low by
// up to one renewal interval. It ignores extensions, because only the replica knows whether it got a code.
func (m *Master) updateLeaseGauges(list []Member) error {
	metrics := m.cfg.Metrics
	metrics.leaseRemaining.Reset()
	metrics.leaseTerm.Reset()
	return m.raftNode.DB().View(func(tx *store.Tx) error {
		members, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		newest, shortest := m.leases.newestLease(members), map[string]time.Duration{}
		sites := map[string]*crm.Record{}
		for site, err := range tx.Scan(crm.EntitySite) {
			if err != nil {
				return err
			}
			sites[site.Value(crm.SiteName).Str()] = site
		}
		for _, r := range list {
			if r.Role != auth.RoleReplica || !r.Active || r.LastSeen.IsZero() || newest.Number == 0 || sites[r.Site] == nil {
				continue
			}
			term, err := termAt(tx, sites[r.Site], r.Cursor)
			if err != nil {
				return err
			}
			now := m.now()
			remaining := term - max(now.Sub(r.LastSeen)+renewalInterval(term), now.Sub(newest.SignedAt))
			if other, ok := shortest[r.Site]; !ok || remaining < other {
				shortest[r.Site] = remaining
				metrics.leaseRemaining.WithLabelValues(r.Site).Set(remaining.Seconds())
				metrics.leaseTerm.WithLabelValues(r.Site).Set(term.Seconds())
			}
		}
		return nil
	})
}

// termAt returns the site's lease term as of a revision, because an offline replica has not received later
// changes.
func termAt(tx *store.Tx, site *crm.Record, rev crm.Rev) (time.Duration, error) {
	for past, err := range tx.History(site) {
		if err != nil {
			return 0, err
		}
		if site.Stamp.Rev <= rev {
			break
		}
		site = site.BeforeLastChange(past)
	}
	return auth.LeaseTerm(int(site.Value(crm.SiteLeaseHours).Int())), nil
}
