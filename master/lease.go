package master

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// renewalInterval returns how often a lease of the given term is renewed. A branch that goes offline has
// already used up to that much of its lease.
func renewalInterval(term time.Duration) time.Duration { return min(term/8, 3*time.Hour) }

// CA returns the cluster's certificate authority, which issues extension codes.
func (m *Master) CA() *auth.CA { return m.cfg.CA }

// reconcileLease runs on the leader. It signs a new lease when one is due, when a site's lease duration
// changes, or when a replica has joined. The lease is a field of this master's node record, so each branch
// receives it in order with the permissions that it covers.
func (m *Master) reconcileLease(ctx context.Context) error {
	s, err := m.nodeStatus(m.node)
	if err != nil || !s.InMembership || !s.Info.Active {
		return err
	}
	next := auth.Lease{SignedAt: m.now(), HoursBySite: map[string]int{}, Anchors: map[crm.NodeID][]byte{}}
	term := next.Term("")
	for name, site := range s.Membership.Sites {
		if site.LeaseHours != 0 {
			next.HoursBySite[name] = int(site.LeaseHours)
			term = min(term, next.Term(name))
		}
	}
	last, replicas := m.signedLease, anchoredReplicas(s.Membership)
	joined := slices.ContainsFunc(replicas, func(n crm.NodeID) bool { return last.Anchors[n] == nil })
	if !joined && next.SignedAt.Sub(last.SignedAt).Abs() < renewalInterval(term) && maps.Equal(last.HoursBySite, next.HoursBySite) {
		return nil
	}
	for _, n := range replicas {
		if next.Anchors[n], err = m.cfg.CA.LeaseAnchor(auth.LeaseID{Node: n, SignedAt: next.SignedAt}); err != nil {
			return err
		}
	}
	next.Number = max(last.NextNumber(next.SignedAt), m.newestLease(s.Membership).NextNumber(next.SignedAt))
	signedLease, err := m.cfg.Node.SignLease(next)
	if err != nil {
		return err
	}
	op := crm.Op{
		Kind:        crm.OpPatch,
		Entity:      crm.EntityNode,
		Record:      s.Info.Record,
		BaseVersion: s.Info.RecordVersion,
		Cells:       []crm.Input{{Field: crm.NodeLease, Value: crm.TextValue(signedLease)}},
	}
	_, err = m.Commit(ctx, crm.Request{Actor: "cluster", Intent: "lease.sign", Ops: []crm.Op{op}})
	if err == nil {
		m.signedLease = next
	}
	return err
}

// anchoredReplicas returns the replicas whose leases can be extended.
func anchoredReplicas(membership *syncserver.Membership) (out []crm.NodeID) {
	for _, id := range sortedKeys(membership.Nodes) {
		if n := membership.Nodes[id]; n.Active && n.Role == auth.RoleReplica && len(out) < auth.MaxLeaseAnchors {
			out = append(out, id)
		}
	}
	return out
}

// updateLeaseGauges estimates the lease of each site from its replicas' last contact. The estimate is low by
// up to one renewal interval. It ignores extensions, because only the replica knows whether it got a code.
func (m *Master) updateLeaseGauges(members []Member) error {
	metrics := m.cfg.Metrics
	metrics.leaseRemaining.Reset()
	metrics.leaseTerm.Reset()
	return m.raftNode.DB().View(func(tx *store.Tx) error {
		membership, err := m.server.MembershipCache().At(tx)
		if err != nil {
			return err
		}
		newest, shortest := m.newestLease(membership), map[string]time.Duration{}
		sites := map[string]*crm.Record{}
		for site, err := range tx.Scan(crm.EntitySite) {
			if err != nil {
				return err
			}
			sites[site.Value(crm.SiteName).Str()] = site
		}
		for _, r := range members {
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

// newestLease returns the newest lease in the masters' node records.
func (m *Master) newestLease(membership *syncserver.Membership) (last auth.Lease) {
	for _, n := range membership.Nodes {
		if l, err := auth.ReadLease(n.Lease, m.cfg.CA.Cert); err == nil && l.Number > last.Number {
			last = l
		}
	}
	return last
}
