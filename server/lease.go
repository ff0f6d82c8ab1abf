package server

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const (
	// leaseEvery is the time between two looks at the masters' leases.
	leaseEvery = 10 * time.Second
	// leaseNoted is the time after which it is noted how old the lease is: somebody who ends
	// the process and sets the clock back gains no more than that.
	leaseNoted = 5 * time.Minute
)

// A lease is how a replica keeps the lease that the masters have signed, in lease.json of its
// directory: {"lease": the signed text, "age_ms": …, "at": RFC 3339}.
type lease struct {
	path    string
	site    string
	ca      *x509.Certificate
	replica *replica.Replica
	witness *audit.Log // nil: none
	now     func() time.Time
	log     *slog.Logger
	refused *prometheus.CounterVec

	standing atomic.Uint32 // an auth.Standing

	mu    sync.Mutex // protects the rest
	held  auth.Tenure
	text  string                // of held
	noted time.Time             // when the file was written
	read  map[crm.NodeID]string // what each master has signed last
}

type leaseFile struct {
	Lease  string    `json:"lease"`
	Millis int64     `json:"age_ms"`
	At     time.Time `json:"at"`
}

func (n *Node) openLease(ca *x509.Certificate) error {
	l := &lease{path: n.set.DataPath("lease.json"), site: n.id.Site, ca: ca, replica: n.replica, witness: n.audit, now: n.env.Now, log: n.log(), read: map[crm.NodeID]string{},
		refused: meter.Known(meter.Counters("leases_refused_total", "Leases that this node did not take: forged, old or ended.", "code"), auth.CodeLeaseInvalid, auth.CodeLeaseReplayed, auth.CodeLeaseExpired)}
	if err := l.load(); err != nil {
		return err
	}
	n.registry.MustRegister(l.refused, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "tradepost", Name: "lease_seconds",
		Help: "How long this node's people may be judged by the rights it has without news from a master. Below 0 it is read-only."},
		func() float64 {
			if s := l.status(); s.known {
				return s.left.Seconds()
			}
			return math.Inf(1)
		}))
	n.lease = l
	l.look()
	return nil
}

// load reads the file. One that is damaged is worth as much as none: the masters' records have
// the lease too, and its age goes by the clock then.
func (l *lease) load() error {
	b, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return datadir.Errorf("open node", l.path, "%v", err)
	}
	var f leaseFile
	if err = json.Unmarshal(b, &f); err == nil {
		var known auth.Lease
		if known, err = auth.ReadLease(f.Lease, l.ca); err == nil {
			l.text, l.held = f.Lease, auth.Tenure{Lease: known, Age: time.Duration(f.Millis) * time.Millisecond, At: f.At}
		}
	}
	if err != nil {
		l.log.Warn("the kept lease is damaged, and the masters' records are asked", "file", l.path, "error", err)
	}
	return nil
}

// Run keeps the lease until ctx ends.
func (l *lease) Run(ctx context.Context) error {
	tick := time.NewTicker(leaseEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			l.look()
		}
	}
}

// A leaseState is what people may do at the node by its lease.
type leaseState struct {
	auth.Standing
	known bool          // there is or was a lease
	left  time.Duration // that it holds; negative once it is over
	old   time.Duration // since it was signed
}

// look takes the newest lease that the masters have signed, and brings the age of the one it has up to date.
func (l *lease) look() leaseState {
	l.mu.Lock()
	defer l.mu.Unlock()
	was := l.held.Number
	now, masters := l.clocks()
	l.held.Pass(now, masters)
	for _, c := range l.news(now) {
		if !c.changed && c.Number < l.held.Number {
			continue // this master has led before
		}
		if err := l.held.Renew(c.Lease, l.site, now, masters); err != nil {
			l.refuse(c.by, now, err)
			continue
		}
		l.text = c.text
	}
	if l.held.Number != 0 && (l.held.Number != was || now.Sub(l.noted).Abs() >= leaseNoted) {
		l.note(now)
	}
	return l.state()
}

// clocks returns the time by this node's clock, and by the one above it if that is known.
func (l *lease) clocks() (now, masters time.Time) {
	now = l.now()
	if s := l.replica.Status(); s.Connected {
		masters = now.Add(s.Offset)
	}
	return now, masters
}

// A told is a lease in a master's record that this node has not looked at yet.
type told struct {
	auth.Lease
	by      crm.NodeID
	text    string
	changed bool // the record had another one before
}

// news returns the leases that the masters' records have got since it was asked last, the newest
// first. Those that nobody of them has signed it refuses.
func (l *lease) news(now time.Time) (out []told) {
	ros, err := l.replica.Roster()
	if err != nil {
		l.log.Debug("the masters' leases cannot be read", "error", err)
		return nil
	}
	for _, n := range ros.Nodes {
		before, known := l.read[n.Node]
		if !n.Active || n.Role != auth.RoleMaster || n.Lease == "" || n.Lease == before {
			continue
		}
		if l.read[n.Node] = n.Lease; n.Lease == l.text {
			continue
		}
		signed, err := auth.ReadLease(n.Lease, l.ca)
		if err == nil && crm.NodeID(signed.By.Node) != n.Node {
			err = &auth.Error{Code: auth.CodeLeaseInvalid, Msg: fmt.Sprintf("the record of master %d has a lease that %s has signed", n.Node, signed.By)}
		}
		if err != nil {
			l.refuse(n.Node, now, err)
			continue
		}
		out = append(out, told{signed, n.Node, n.Lease, known})
	}
	slices.SortFunc(out, func(a, b told) int { return cmp.Compare(b.Number, a.Number) })
	return out
}

// refuse puts on record that a lease was not taken.
func (l *lease) refuse(by crm.NodeID, now time.Time, why error) {
	code := auth.CodeOf(why)
	l.refused.WithLabelValues(code).Inc()
	l.log.Warn("a lease was refused", "master", by, "code", code, "error", why)
	if l.witness == nil {
		return
	}
	if err := l.witness.Add(audit.Entry{Time: now, Actor: fmt.Sprintf("node:%d", by), Action: "lease", Way: "feed", Outcome: code}); err != nil {
		l.log.Warn("the refused lease is not on record", "error", err)
	}
}

func (l *lease) note(now time.Time) {
	b, err := json.Marshal(leaseFile{l.text, l.held.Age.Milliseconds(), now.UTC().Round(0)})
	if err == nil {
		err = atomicfile.Write(l.path, append(b, '\n'), 0o600)
	}
	if err != nil {
		l.log.Warn("the lease is not on the disk", "error", err)
		return
	}
	l.noted = now
}

// state is the state as of the last look. The caller holds mu.
func (l *lease) state() leaseState {
	s := leaseState{known: l.held.Number != 0, old: l.held.Age}
	s.Standing, s.left = l.held.Standing(l.site)
	if was := auth.Standing(l.standing.Swap(uint32(s.Standing))); was != s.Standing {
		l.log.Warn("what people may do here has changed with the lease", "now", s.Standing, "was", was)
	}
	return s
}

// status is the state now.
func (l *lease) status() leaseState {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held.Pass(l.clocks())
	return l.state()
}

// allow returns an error if people may do here only what a standing allows, or less. Who would
// be refused is looked at again: the line may be back.
func (l *lease) allow(worst auth.Standing) error {
	if l == nil || auth.Standing(l.standing.Load()) < worst {
		return nil
	}
	s := l.look()
	if s.Standing < worst {
		return nil
	}
	since := fmt.Sprintf("this branch has had no news from head office for over %s", hours(s.old))
	if s.Standing == auth.Locked {
		return &crm.Error{Code: crm.CodeLeaseLocked, Item: l.site, Message: since + ", so that it cannot know who may still see these records: they are shown again once the line is back, and nothing that was saved is lost"}
	}
	return &crm.Error{Code: crm.CodeLeaseOver, Item: l.site, Message: since + ", so that it cannot know who may still change these records: you can read, and save again once the line is back; what was saved before is kept and will be sent"}
}

func hours(d time.Duration) string {
	if n := int(d.Hours()); n != 1 {
		return fmt.Sprintf("%d hours", n)
	}
	return "an hour"
}
