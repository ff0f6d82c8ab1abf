package master

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// renewalInterval returns how often a lease of the given term is renewed. A branch that goes offline has
// already used up to that much of its lease.
func renewalInterval(term time.Duration) time.Duration { return min(term/8, 3*time.Hour) }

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

// newestLease returns the newest lease in the masters' node records.
func (m *Master) newestLease(membership *syncserver.Membership) (last auth.Lease) {
	for _, n := range membership.Nodes {
		if l, err := auth.ReadLease(n.Lease, m.cfg.CA.Cert); err == nil && l.Number > last.Number {
			last = l
		}
	}
	return last
}
