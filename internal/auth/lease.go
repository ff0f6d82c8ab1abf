package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/tradepost-crm/tradepost/crm"
)

// Limits of a site's lease duration, in hours.
const (
	MinLeaseHours     = 1
	DefaultLeaseHours = 30 * 24
	MaxLeaseHours     = 60 * 24 // reads then end within the 121 days for which a node certificate is always still valid
)

// A Lease is a master's signed statement that replicas may rely on the permissions committed before it.
// Leases are replicated in order with permission changes, so a node that has a lease also has all earlier
// permission changes, even if it syncs through a relay. A node that fetches a lease ahead of its feed
// must enforce those changes itself.
type Lease struct {
	Number      int64                 // see [Lease.NextNumber]
	SignedAt    time.Time             // when it was signed, UTC, in whole seconds
	HoursBySite map[string]int        // duration by site; other sites get [DefaultLeaseHours]
	Anchors     map[crm.NodeID][]byte // by replica; see [CA.LeaseAnchor]
	Signer      Identity              // the signer; set by ReadLease
}

// NextNumber returns the number of the lease that follows l at the given time. Numbers always increase,
// even if a master's clock was ahead or the masters were restored and have lost the latest leases.
func (l Lease) NextNumber(at time.Time) int64 { return max(at.Unix(), l.Number+1) }

// Term returns how long a site may rely on its permissions without a newer lease. After the first term the
// site is read-only, and after a second term it is locked.
func (l Lease) Term(site string) time.Duration { return LeaseTerm(l.HoursBySite[site]) }

// LeaseTerm returns the term for a site's setting, where 0 means the default.
func LeaseTerm(hours int) time.Duration {
	if hours == 0 {
		hours = DefaultLeaseHours
	}
	return time.Duration(min(max(hours, MinLeaseHours), MaxLeaseHours)) * time.Hour
}

// leaseJSON is the encoded form of a lease: one line of JSON, which a master signs as a note.
type leaseJSON struct {
	Version     int                   `json:"lease"`
	Cluster     string                `json:"cluster"`
	Number      int64                 `json:"number"`
	From        time.Time             `json:"from"`
	Hours       map[string]int        `json:"hours,omitempty"`
	Anchors     map[crm.NodeID][]byte `json:"anchors,omitempty"`
	Certificate []byte                `json:"certificate"` // the signer's certificate, DER
}

const leaseVersion = 1

// SignLease returns the lease as text, signed by n.
func (n *NodeCert) SignLease(l Lease) (string, error) {
	line, err := json.Marshal(leaseJSON{
		Version:     leaseVersion,
		Cluster:     n.Identity.Cluster,
		Number:      l.Number,
		From:        l.SignedAt.UTC().Truncate(time.Second),
		Hours:       l.HoursBySite,
		Anchors:     l.Anchors,
		Certificate: n.CurrentCert().Raw,
	})
	if err != nil {
		return "", err
	}
	signed, err := note.Sign(&note.Note{Text: string(line) + "\n"}, n.NoteSigner())
	return string(signed), err
}

// ReadLease verifies that a master of ca's cluster signed the lease, and returns it. Otherwise it returns
// an [*Error] with [CodeLeaseInvalid] or with the code for the problem with the signer.
func ReadLease(signed string, ca *x509.Certificate) (Lease, error) {
	line, _, _ := strings.Cut(signed, "\n")
	var payload leaseJSON
	d := json.NewDecoder(bytes.NewReader([]byte(line)))
	d.DisallowUnknownFields()
	err := d.Decode(&payload)
	if err == nil && payload.Version != leaseVersion {
		err = errors.New("unsupported version")
	}
	if err != nil {
		return Lease{}, invalidLeaseError(err)
	}
	cert, err := x509.ParseCertificate(payload.Certificate)
	if err != nil {
		return Lease{}, invalidLeaseError(err)
	}
	if err := verifyChain("the lease signer's certificate", cert, ca, payload.From, x509.ExtKeyUsageServerAuth); err != nil {
		return Lease{}, err
	}
	signer, err := certIdentity(cert)
	if err == nil {
		err = checkCluster(signer, ca)
	}
	if err == nil {
		err = ExpectMaster(signer)
	}
	if err != nil {
		return Lease{}, err
	}
	n, err := note.Open([]byte(signed), note.VerifierList(newNoteKey(signer, cert)))
	if err == nil && (n.Text != line+"\n" || payload.Cluster != signer.Cluster) {
		err = errors.New("unexpected content in the signed note")
	}
	if err != nil {
		return Lease{}, invalidLeaseError(err)
	}
	return Lease{Number: payload.Number, SignedAt: payload.From.UTC(), HoursBySite: payload.Hours, Anchors: payload.Anchors, Signer: signer}, nil
}

func invalidLeaseError(err error) error {
	return wrapError(CodeLeaseInvalid, err, "the lease is not validly signed by a master: it is forged or corrupt")
}

// A LeaseTimer tracks how much of its lease a node has used. It follows the node's own clock and only
// counts forward, so setting the clock back does not extend the lease.
type LeaseTimer struct {
	Lease                   // SignedAt is zero until the first lease arrives
	Age       time.Duration // time since the lease was signed
	Uptime    time.Duration // the part of Age that the node spent running, which no correction removes
	Corrected time.Duration // how much corrections have removed from Age
	Extended  time.Duration // the age until which an extension code allows edits; 0 without one
	UpdatedAt time.Time     // when Age was last updated, on the node's clock
}

const (
	// maxUptimeStep is the longest time between two calls of Advance that counts as uptime.
	maxUptimeStep = 5 * time.Minute
	// maxAgeStep locks any lease. With maxLeaseAge, it keeps a clock in the far future from overflowing the age.
	maxAgeStep  = 200 * day
	maxLeaseAge = 100 * 365 * day
)

// Advance updates the lease's age to now, on the node's clock. While the node is connected, masterTime is the
// upstream node's current time. The age is then capped at the time from signing to masterTime, in case the
// local clock ran ahead. While the node is offline, masterTime is zero.
func (t *LeaseTimer) Advance(now, masterTime time.Time) {
	if t.SignedAt.IsZero() {
		return
	}
	// Monotonic and wall time differ if the clock was changed. Count whichever has advanced more.
	elapsed, wall := now.Sub(t.UpdatedAt), now.Round(0).Sub(t.UpdatedAt.Round(0))
	step := min(max(elapsed, wall, 0), maxAgeStep)
	t.Age, t.UpdatedAt = min(t.Age+step, maxLeaseAge), now
	if step <= maxUptimeStep {
		t.Uptime += step
	}
	if limit := max(t.Uptime, masterTime.Sub(t.SignedAt)); !masterTime.IsZero() && t.Age > limit {
		t.Age, t.Corrected = limit, min(t.Corrected+t.Age-limit, maxLeaseAge)
	}
}

// Renew replaces the lease with l. It returns [CodeLeaseReplayed] if l is not newer, and
// [CodeLeaseExpired] if l is so old that the site would be locked. A node without a lease accepts such
// a lease, or losing the lease file would unlock it. Renew ends any extension. See Advance for now and masterTime.
func (t *LeaseTimer) Renew(l Lease, site string, now, masterTime time.Time) error {
	if l.Number <= t.Number {
		return newError(CodeLeaseReplayed,
			"the lease of %s is not newer than this node's lease of %s: an old record was replayed",
			formatTime(l.SignedAt), formatTime(t.SignedAt))
	}
	next := LeaseTimer{Lease: l, Age: min(max(0, now.Sub(l.SignedAt)), maxAgeStep), UpdatedAt: now}
	next.Advance(now, masterTime)
	if t.Number != 0 && next.Age >= 2*l.Term(site) {
		return newError(CodeLeaseExpired, "the lease of %s has expired: check that the masters are running and have a leader", formatTime(l.SignedAt))
	}
	*t = next
	return nil
}

// A LeaseState is the access that a node's lease allows.
type LeaseState uint8

// Lease states.
const (
	LeaseOpen     LeaseState = iota
	LeaseExpiring            // less than a quarter of the term remains
	LeaseReadOnly            // the lease has expired
	LeaseLocked              // the lease expired at least one full term ago
)

// String returns the state's name in the API.
func (s LeaseState) String() string { return [...]string{"open", "expiring", "read_only", "locked"}[s] }

// State returns the site's lease state and the time remaining, which is negative after expiry. A node that
// has never had a lease is in state LeaseOpen.
func (t *LeaseTimer) State(site string) (LeaseState, time.Duration) {
	term := t.Term(site)
	remaining := max(term, t.Extended) - t.Age
	switch {
	case t.SignedAt.IsZero() || remaining >= term/4:
		return LeaseOpen, remaining
	case remaining > 0:
		return LeaseExpiring, remaining
	case remaining > -term:
		return LeaseReadOnly, remaining
	}
	return LeaseLocked, remaining
}
