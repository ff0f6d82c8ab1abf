package replica

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// Membership returns the cluster membership as this node knows it.
func (r *Replica) Membership() (membership *serving.Membership, err error) {
	return r.files.membership()
}

// Upstreams returns the upstream addresses without duplicates: the configured ones, then those from the
// last Welcome, then those in the membership records.
func (r *Replica) Upstreams() []string { return r.dialer.addresses() }

// LastUpstream returns the address of the current or latest session, or "" if there was none since Open. It may be
// called within a read.
func (r *Replica) LastUpstream() string { return r.state.currentLink().addr }

// MasterURLs returns the masters' HTTPS URLs by sync address, from the membership records.
func (r *Replica) MasterURLs() (urls map[string]string, err error) {
	err = r.files.base.View(func(tx *store.Tx) error {
		membership, err := r.files.members.At(tx)
		if err == nil {
			urls = membership.MasterURLs()
		}
		return err
	})
	return urls, err
}

// VerifyUpstream accepts a master, or a relay that the membership records allow to serve this node. Until the
// node has those records, it accepts a relay at a configured address. A refusal has code forbidden.
func (r *Replica) VerifyUpstream(id auth.Identity, addr string) error {
	return r.dialer.verify(id, addr)
}

// KeyVersion returns a value that changes when the upstream has other encryption keys for this node. It returns
// 0 if that is unknown, as it is without a session.
func (r *Replica) KeyVersion() uint32 {
	if s := r.state.currentLink().session; s != nil {
		return s.keyVersion.Load()
	}
	return 0
}

// RoundTrips returns the wan_rtt_seconds histograms, labeled by peer_site and proto.
func (r *Replica) RoundTrips() prometheus.ObserverVec { return r.cfg.Metrics.rttBySite }

// livenessTimeout limits how long Liveness waits for the masters.
const livenessTimeout = 2 * time.Second

// Liveness asks a master which nodes are in contact with the cluster. A replica learns this only on request,
// so that it causes no idle traffic. If no master answers within 2 s, the result has only the contacts from
// earlier answers, and every node's reachability is unknown.
func (r *Replica) Liveness(ctx context.Context) serving.Liveness {
	ctx, cancel := context.WithTimeout(ctx, livenessTimeout)
	defer cancel()
	if s := r.state.currentLink().session; s != nil {
		askedAt := r.cfg.Now()
		if a, err := s.ask(ctx, syncproto.AskContacts); err == nil {
			l := serving.LivenessOf(a, askedAt)
			r.lastContacts.Merge(l)
			return l
		}
	}
	return serving.Liveness{LastContact: r.lastContacts.All()}
}

// LocalValue returns what [Replica.SetLocalValue] has stored under name, or nil.
func (r *Replica) LocalValue(name string) (value []byte, err error) {
	err = r.files.journal.View(func(j *store.JournalTx) error {
		stored, err := j.Meta(metaLocalPrefix + name)
		value = append(value, stored...)
		return err
	})
	return value, err
}

// SetLocalValue stores a value in the journal, as durably as an edit. It is not replicated. A nil value deletes it.
func (r *Replica) SetLocalValue(name string, value []byte) error {
	return r.files.journal.Update(func(j *store.JournalTx) error { return j.SetMeta(metaLocalPrefix+name, value) })
}
