package master

import (
	"context"
	"maps"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// renewalsPerLease is how many times the lease is renewed within the shortest lease duration of any site,
// so that a branch that goes offline still has most of its lease left.
const renewalsPerLease = 8

// reconcileLease runs on the leader. It signs a new lease when one is due or when a site's lease duration
// changes. The lease is a field of this master's node record, so each branch receives it in order with the
// permissions that it covers.
func (m *Master) reconcileLease(ctx context.Context) error {
	s, err := m.nodeStatus(m.node)
	if err != nil || !s.InMembership || !s.Info.Active {
		return err
	}
	next := auth.Lease{SignedAt: m.now(), HoursBySite: map[string]int{}}
	term := next.Term("")
	for name, site := range s.Membership.Sites {
		if site.LeaseHours != 0 {
			next.HoursBySite[name] = int(site.LeaseHours)
			term = min(term, next.Term(name))
		}
	}
	if last := m.signedLease; next.SignedAt.Sub(last.SignedAt).Abs() < term/renewalsPerLease && maps.Equal(last.HoursBySite, next.HoursBySite) {
		return nil
	}
	next.Number = m.lastLease(s.Membership).NextNumber(next.SignedAt)
	signedLease, err := m.cfg.Node.SignLease(next)
	if err != nil {
		return err
	}
	_, err = m.Commit(ctx, crm.Request{Actor: "cluster", Intent: "lease.sign", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: s.Info.Record, BaseVersion: s.Info.RecordVersion,
		Cells: []crm.Input{{Field: crm.NodeLease, Value: crm.TextValue(signedLease)}}}}})
	if err == nil {
		m.signedLease = next
	}
	return err
}

// lastLease returns the newest lease signed by any master.
func (m *Master) lastLease(membership *syncserver.Membership) auth.Lease {
	last := m.signedLease
	for _, n := range membership.Nodes {
		if l, err := auth.ReadLease(n.Lease, m.cfg.CA.Cert); err == nil && l.Number > last.Number {
			last = l
		}
	}
	return last
}
