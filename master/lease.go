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

// A leaseSigner signs the leases that let replicas accept edits while they are offline.
type leaseSigner struct {
	*base
	committer *committer

	last auth.Lease // the last lease that this master signed; owned by Master.reconcileLoop
}

// renewalInterval returns how often a lease of the given term is renewed. A branch that goes offline has
// already used up to that much of its lease.
func renewalInterval(term time.Duration) time.Duration { return min(term/8, 3*time.Hour) }

// reconcileLease runs on the leader. It signs a new lease when one is due, when a site's lease duration
// changes, or when a replica has joined. The lease is a field of this master's node record, so each branch
// receives it in order with the permissions that it covers.
func (l *leaseSigner) reconcileLease(ctx context.Context) error {
	s, err := l.nodeStatus(l.node)
	if err != nil || !s.InMembership || !s.Info.Active {
		return err
	}
	next := auth.Lease{SignedAt: l.now(), HoursBySite: map[string]int{}, Anchors: map[crm.NodeID][]byte{}}
	term := next.Term("")
	for name, site := range s.Membership.Sites {
		if site.LeaseHours != 0 {
			next.HoursBySite[name] = int(site.LeaseHours)
			term = min(term, next.Term(name))
		}
	}
	replicas := anchoredReplicas(s.Membership)
	if l.last.SignedAt.IsZero() && len(replicas) == 0 {
		// A new lease after each start would need a backup, for which a host would start an idle master again.
		if stored, err := auth.ReadLease(s.Info.Lease, l.cfg.CA.Cert); err == nil {
			l.last = stored
		}
	}
	last := l.last
	joined := slices.ContainsFunc(replicas, func(n crm.NodeID) bool { return last.Anchors[n] == nil })
	if !joined && next.SignedAt.Sub(last.SignedAt).Abs() < renewalInterval(term) && maps.Equal(last.HoursBySite, next.HoursBySite) {
		return nil
	}
	for _, n := range replicas {
		if next.Anchors[n], err = l.cfg.CA.LeaseAnchor(auth.LeaseID{Node: n, SignedAt: next.SignedAt}); err != nil {
			return err
		}
	}
	next.Number = max(last.NextNumber(next.SignedAt), l.newestLease(s.Membership).NextNumber(next.SignedAt))
	signedLease, err := l.cfg.Node.SignLease(next)
	if err != nil {
		return err
	}
	_, err = l.committer.Commit(ctx, ownRecordEdit("lease.sign", s.Info, textChange{crm.NodeLease, s.Info.Lease, signedLease}))
	if err == nil {
		l.last = next
	}
	return err
}

// anchoredReplicas returns the replicas whose leases can be extended.
func anchoredReplicas(members *syncserver.Membership) (out []crm.NodeID) {
	for _, id := range sortedKeys(members.Nodes) {
		if n := members.Nodes[id]; n.Active && n.Role == auth.RoleReplica && len(out) < auth.MaxLeaseAnchors {
			out = append(out, id)
		}
	}
	return out
}

// newestLease returns the newest lease in the masters' node records.
func (l *leaseSigner) newestLease(members *syncserver.Membership) (last auth.Lease) {
	for _, n := range members.Nodes {
		if lease, err := auth.ReadLease(n.Lease, l.cfg.CA.Cert); err == nil && lease.Number > last.Number {
			last = lease
		}
	}
	return last
}
