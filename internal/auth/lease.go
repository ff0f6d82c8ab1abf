package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"
)

// Bounds of what a lease gives a site, in hours.
const (
	MinLeaseHours     = 1
	DefaultLeaseHours = 24
	MaxLeaseHours     = 72
)

// A Lease is what a master signs so that branches may rely on the rights that they have:
// those that were decided before it. It travels with them, in the same order, so that who
// has it has them too, through whichever relay they came.
type Lease struct {
	Number int64          // see [Lease.Next]
	From   time.Time      // when it was signed, UTC, in whole seconds
	Hours  map[string]int // how long it holds, by site; of all others [DefaultLeaseHours]
	By     Identity       // who has signed it: of one that was read
}

// Next returns the number of the lease that follows l at a time. Numbers rise, also when a master's
// clock has been ahead, or when masters were restored and do not know the last leases.
func (l Lease) Next(at time.Time) int64 { return max(at.Unix(), l.Number+1) }

// Term returns how long the people of a site may rely on their rights without a newer lease.
// After that the site is read-only for as long again, and then locked.
func (l Lease) Term(site string) time.Duration {
	hours := l.Hours[site]
	if hours == 0 {
		hours = DefaultLeaseHours
	}
	return time.Duration(min(max(hours, MinLeaseHours), MaxLeaseHours)) * time.Hour
}

// leaseText is the text of a lease, a line of JSON that its master signs as a note.
type leaseText struct {
	Version     int            `json:"lease"`
	Cluster     string         `json:"cluster"`
	Number      int64          `json:"number"`
	From        time.Time      `json:"from"`
	Hours       map[string]int `json:"hours,omitempty"`
	Certificate []byte         `json:"certificate"` // of who signs, DER
}

const leaseVersion = 1

// SignLease returns the lease as text, signed by n.
func (n *Node) SignLease(l Lease) (string, error) {
	line, err := json.Marshal(leaseText{leaseVersion, n.Identity.Cluster, l.Number, l.From.UTC().Truncate(time.Second), l.Hours, n.Shown().Raw})
	if err != nil {
		return "", err
	}
	signed, err := note.Sign(&note.Note{Text: string(line) + "\n"}, n.NoteSigner())
	return string(signed), err
}

// ReadLease returns the lease that a master of ca's cluster has signed. The [*Error] of
// any other text has [CodeLeaseInvalid], or says what is wrong with who signed it.
func ReadLease(signed string, ca *x509.Certificate) (Lease, error) {
	line, _, _ := strings.Cut(signed, "\n")
	var text leaseText
	d := json.NewDecoder(bytes.NewReader([]byte(line)))
	d.DisallowUnknownFields()
	err := d.Decode(&text)
	if err == nil && text.Version != leaseVersion {
		err = errors.New("of another version")
	}
	if err != nil {
		return Lease{}, badLease(err)
	}
	cert, err := x509.ParseCertificate(text.Certificate)
	if err != nil {
		return Lease{}, badLease(err)
	}
	if err := verifyChain("the certificate of who signed the lease", cert, ca, text.From, x509.ExtKeyUsageServerAuth); err != nil {
		return Lease{}, err
	}
	by, err := certIdentity(cert)
	if err == nil {
		err = checkCluster(by, ca)
	}
	if err == nil {
		err = ExpectMaster(by)
	}
	if err != nil {
		return Lease{}, err
	}
	n, err := note.Open([]byte(signed), note.VerifierList(newNoteKey(by, cert)))
	if err == nil && (n.Text != line+"\n" || text.Cluster != by.Cluster) {
		err = errors.New("it says more than a lease does")
	}
	if err != nil {
		return Lease{}, badLease(err)
	}
	return Lease{Number: text.Number, From: text.From.UTC(), Hours: text.Hours, By: by}, nil
}

func badLease(err error) error {
	return refuseFor(CodeLeaseInvalid, err, "this is no lease that a master has signed: somebody has forged or damaged it")
}

// A Tenure is how much of its lease a node has used up. The clock that counts is the node's
// own, and only forwards, so that setting it back gains nothing.
type Tenure struct {
	Lease               // without From: there was none yet
	Age   time.Duration // of the lease
	At    time.Time     // when Age was right, by the node's clock
}

// Pass brings the tenure up to now, by the node's clock. While the node is in session, masters
// is the time by the clock above it, which corrects a clock that has run ahead; else it is zero.
func (t *Tenure) Pass(now, masters time.Time) {
	if t.From.IsZero() {
		return
	}
	// A clock that was set shows another time than has passed.
	passed, shown := now.Sub(t.At), now.Round(0).Sub(t.At.Round(0))
	t.Age, t.At = t.Age+max(passed, shown, 0), now
	if !masters.IsZero() {
		t.Age = min(t.Age, max(0, masters.Sub(t.From)))
	}
}

// Renew puts l in place of the lease. It refuses one that is not newer, with [CodeLeaseReplayed],
// and one that is of no use at the site any more, with [CodeLeaseExpired]. The times are those of Pass.
func (t *Tenure) Renew(l Lease, site string, now, masters time.Time) error {
	if l.Number <= t.Number {
		return refuse(CodeLeaseReplayed, "the lease of %s is older than the one of %s that this node has: somebody has put back an old record", day(l.From), day(t.From))
	}
	next := Tenure{Lease: l, Age: max(0, now.Sub(l.From)), At: now}
	next.Pass(now, masters)
	if next.Age >= 2*l.Term(site) {
		return refuse(CodeLeaseExpired, "the lease of %s has ended: check that the masters run and that a leader is known", day(l.From))
	}
	*t = next
	return nil
}

// A Standing is what people may do at a node by its lease.
type Standing uint8

// The standings.
const (
	Open     Standing = iota
	ReadOnly          // the lease is over
	Locked            // and has been for as long again
)

// String returns the standing's name in the API.
func (s Standing) String() string { return [...]string{"open", "read_only", "locked"}[s] }

// Standing returns what the people of a site may do, and how long the lease still holds,
// which is negative once it is over. Where there has never been a lease all is open.
func (t *Tenure) Standing(site string) (Standing, time.Duration) {
	term := t.Term(site)
	left := term - t.Age
	switch {
	case t.From.IsZero() || left > 0:
		return Open, left
	case left > -term:
		return ReadOnly, left
	}
	return Locked, left
}
