package server

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/revocation"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/store"
)

// Leases and permissions are records, and a catch-up applies no record until it has all of them. On a slow link that
// can take longer than a lease. Meanwhile, the replica asks a master over auth.ALPNAccess: it sends its cursor as a
// feedPosition, and receives an accessUpdate, both as JSON.

const (
	// accessPollInterval is how long a catch-up must last before the first check, and the delay after a failed one.
	accessPollInterval = 30 * time.Second
	// accessCheckInterval is the interval between the checks of one catch-up.
	accessCheckInterval = 5 * time.Minute
	// maxAccessUpdate is the maximum size of an accessUpdate, in bytes.
	maxAccessUpdate = 64 << 20
)

type feedPosition struct {
	Timeline uint64  `json:"timeline"`
	Rev      crm.Rev `json:"rev"`
}

// An accessUpdate is read in one transaction, so Changes has everything that was committed before the lease.
type accessUpdate struct {
	At      feedPosition    `json:"at"`
	Changes []access.Change `json:"changes"` // after the replica's cursor
	Lease   string          `json:"lease"`   // the newest; empty if Changes may be incomplete

	Revocations []string `json:"revocations,omitempty"` // the statements after the replica's cursor
}

// A suspension denies all access to some actors until the replica has caught up to a position.
type suspension struct {
	Actors []string     `json:"actors"` // case-folded
	Until  feedPosition `json:"until"`

	Revocations []string `json:"revocations,omitempty"` // for masters that are restored before then
}

// suspensionKey names the suspension in the replica's journal. Unlike the lease, it cannot be rebuilt offline.
const suspensionKey = "suspension"

// loadSuspension returns the saved suspension, or nil.
func loadSuspension(r *replica.Replica) (s *suspension, _ error) {
	encoded, err := r.LocalValue(suspensionKey)
	if err == nil && encoded != nil {
		err = json.Unmarshal(encoded, &s)
	}
	return s, err
}

func (s *suspension) save(r *replica.Replica) error {
	encoded, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return r.SetLocalValue(suspensionKey, encoded)
}

// appliesAt reports whether the suspension is in force at a replica. s may be nil.
func (s *suspension) appliesAt(r replica.Status) bool {
	return s != nil && (r.SwitchingTimeline || r.Timeline == s.Until.Timeline && r.Cursor < s.Until.Rev)
}

// An accessChecker renews the lease and applies revocations during a long catch-up.
type accessChecker struct{ node *Node }

// Run makes a replica's checks until ctx ends.
func (a accessChecker) Run(ctx context.Context) error {
	var previous replica.Status
	for delay := accessPollInterval; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(delay):
		}
		if err := a.deleteEndedSuspension(); err != nil {
			a.node.log().Warn("failed to delete an ended suspension", "error", err)
		}
		s := a.node.replica.Status()
		isLong := s.Cursor > 0 && s.Cursor == previous.Cursor && previous.TargetRev > s.Cursor
		if previous, delay = s, accessPollInterval; !isLong || s.SwitchingTimeline {
			continue
		}
		for _, addr := range a.node.replica.Upstreams() {
			err := a.check(ctx, addr, s)
			if err == nil {
				delay = accessCheckInterval
				break
			}
			a.node.log().Debug("failed to check for revoked access", "address", addr, "error", err)
		}
	}
}

// deleteEndedSuspension runs in the goroutine that saves suspensions, so it cannot delete a new one.
func (a accessChecker) deleteEndedSuspension() error {
	saved, err := a.node.replica.LocalValue(suspensionKey)
	if saved == nil || a.node.lease.suspension.Load() != nil {
		return err
	}
	return a.node.replica.SetLocalValue(suspensionKey, nil)
}

// check asks the master at addr. A relay is not trusted with this, because it could pass on a lease without the changes.
func (a accessChecker) check(ctx context.Context, addr string, s replica.Status) error {
	n := a.node
	var update accessUpdate
	config := auth.ClientTLS(n.cert, n.ca, n.env.Now, auth.ExpectMaster, auth.ALPNAccess)
	err := peer.Exchange(ctx, n.env.Dial, addr, config, func(c *peer.Stream) error {
		if err := json.NewEncoder(c).Encode(feedPosition{s.Timeline, s.Cursor}); err != nil {
			return err
		}
		return json.NewDecoder(io.LimitReader(c, maxAccessUpdate)).Decode(&update)
	})
	if err != nil {
		return err
	}
	next, complete := &suspension{Until: update.At, Revocations: update.Revocations}, false
	_, err = n.replica.Read(ctx, crm.Consistency{Level: crm.Local}, func(r *store.Reader) (err error) {
		next.Actors, complete, err = access.Revoked(r, n.id.Site, update.Changes)
		return err
	})
	if err != nil {
		return err
	}
	if !complete {
		update.Lease = ""
	}
	return n.lease.renewEarly(update.Lease, next)
}

// serve answers a check at a master.
func (a accessChecker) serve(ctx context.Context, c io.ReadWriter) error {
	var cursor feedPosition
	if err := json.NewDecoder(io.LimitReader(c, 1<<10)).Decode(&cursor); err != nil {
		return err
	}
	var update accessUpdate
	f, err := a.node.master.Read(ctx, crm.Consistency{Level: crm.Leader}, func(r *store.Reader) (err error) {
		if update.Changes, err = accessChangesAfter(r, cursor.Rev); err != nil {
			return err
		}
		records := r.Scan(r.Schema().EntityByID(crm.EntityRevocation))
		if update.Revocations, err = revocation.StatementsAfter(records, cursor.Rev); err != nil {
			return err
		}
		update.Revocations = slices.DeleteFunc(update.Revocations, revocation.IsOptOut) // they must not delay the lease
		if trimmed, err := r.TrimmedRev(); err != nil || trimmed > cursor.Rev {         // deletions may be missing
			return err
		}
		update.Lease, err = newestLease(r, a.node.ca)
		return err
	})
	if err != nil {
		return err
	}
	if update.At = (feedPosition{f.Timeline, f.Rev}); f.Timeline != cursor.Timeline {
		return errors.New("the replica is on another timeline")
	}
	return json.NewEncoder(c).Encode(update)
}

func accessChangesAfter(r *store.Reader, rev crm.Rev) (changes []access.Change, _ error) {
	for entry, err := range r.ChangesAfter(rev) {
		if err != nil {
			return nil, err
		}
		e := r.FullSchema().EntityByID(entry.Entity)
		switch {
		case !access.ControlsAccess(e):
		case entry.Deleted:
			changes = append(changes, access.Change{Entity: e.ID, ID: entry.ID})
		case !e.Secret: // a credential never changes
			rec, err := r.Record(e.ID, entry.ID)
			if err != nil {
				return nil, err
			}
			changes = append(changes, access.ChangeOf(e, rec))
		}
	}
	return changes, nil
}

// newestLease returns the newest lease that an active master has signed, or "" if there is none.
func newestLease(r *store.Reader, ca *x509.Certificate) (signed string, _ error) {
	var newest int64
	for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return "", err
		}
		text := rec.Value(crm.NodeLease).Str()
		l, err := auth.ReadLease(text, ca)
		isOwn := err == nil && int64(l.Signer.Node) == rec.Value(crm.NodeNumber).Int()
		if isOwn && l.Number > newest && rec.Value(crm.NodeStatus).Str() == "active" {
			signed, newest = text, l.Number
		}
	}
	return signed, nil
}
