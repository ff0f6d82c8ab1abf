package master

import (
	"context"
	"maps"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// leaseParts is how many leases are signed in the time for which the shortest one holds: a branch
// that is cut off has most of its own before it.
const leaseParts = 8

// tendLease signs a new lease in time, and whenever a site is to have it for longer or
// shorter, while this master leads. It is a field of this master's record, so that it
// comes to each branch in one order with the rights that it speaks of.
func (m *Master) tendLease(ctx context.Context) error {
	s, err := m.standing(m.node)
	if err != nil || !s.Listed || !s.Facts.Active {
		return err
	}
	next := auth.Lease{From: m.now(), Hours: map[string]int{}}
	term := next.Term("")
	for name, site := range s.Roster.Sites {
		if site.LeaseHours != 0 {
			next.Hours[name] = int(site.LeaseHours)
			term = min(term, next.Term(name))
		}
	}
	if last := m.lease; next.From.Sub(last.From).Abs() < term/leaseParts && maps.Equal(last.Hours, next.Hours) {
		return nil
	}
	next.Number = m.lastLease(s.Roster).Next(next.From)
	text, err := m.cfg.Node.SignLease(next)
	if err != nil {
		return err
	}
	_, err = m.Commit(ctx, crm.Request{Actor: "cluster", Intent: "lease.sign", Ops: []crm.Op{{Kind: crm.OpPatch, Entity: crm.EntityNode, Record: s.Facts.Record, Seen: s.Facts.Token,
		Cells: []crm.Input{{Field: crm.NodeLease, Value: crm.TextValue(text)}}}}})
	if err == nil {
		m.lease = next
	}
	return err
}

// lastLease returns the newest lease that a master has signed.
func (m *Master) lastLease(r *syncserver.Roster) auth.Lease {
	last := m.lease
	for _, n := range r.Nodes {
		if l, err := auth.ReadLease(n.Lease, m.cfg.CA.Cert); err == nil && l.Number > last.Number {
			last = l
		}
	}
	return last
}
