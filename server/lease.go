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

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/nodeclock"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

const (
	// leasePollInterval is the interval between checks for new leases from the masters.
	leasePollInterval = 10 * time.Second
	// leaseSaveInterval is how often the age of the lease is saved. It limits how far an attacker can extend
	// the lease by killing the process and setting the clock back.
	leaseSaveInterval = 5 * time.Minute
)

// A lease tracks a replica's offline lease: a statement, signed by a master, that lets the replica rely on
// its copy of the permissions for a limited time. It is stored in lease.json in the data directory.
type lease struct {
	path           string
	node           crm.NodeID
	site           string
	ca             *x509.Certificate
	replica        *replica.Replica
	auditLog       *audit.Log // may be nil
	clock          *nodeclock.Clock
	log            *slog.Logger
	rejectedLeases *prometheus.CounterVec

	lastState  atomic.Uint32              // an auth.LeaseState
	suspension atomic.Pointer[suspension] // nil if there is none; written under mu

	mu                sync.Mutex // protects the fields below
	timer             auth.LeaseTimer
	signedText        string                // the current lease, as the master signed it
	extensionCode     string                // the code that extended the current lease; "" if none
	savedAt           time.Time             // the node's time in the file
	savedAge          time.Duration         // the age in the file
	lastLeaseByMaster map[crm.NodeID]string // the last lease seen in each master's record
}

type leaseFile struct {
	Lease           string    `json:"lease"`
	AgeMillis       int64     `json:"age_ms"`
	UptimeMillis    int64     `json:"uptime_ms"`
	CorrectedMillis int64     `json:"corrected_ms"`
	At              time.Time `json:"at"`
	NodeTime        time.Time `json:"node_time"` // before At if the system clock is ahead
	Extension       string    `json:"extension,omitempty"`
}

func openLease(n *Node) (*lease, error) {
	rejected := meter.Counters("leases_refused_total",
		"Leases that this node rejected as forged, replayed or expired.", "code")
	l := &lease{
		path:              n.settings.DataPath("lease.json"),
		node:              n.id.Node,
		site:              n.id.Site,
		ca:                n.ca,
		replica:           n.replica,
		auditLog:          n.audit,
		clock:             n.clock,
		log:               n.log(),
		lastLeaseByMaster: map[crm.NodeID]string{},
		rejectedLeases:    meter.InitSeries(rejected, auth.CodeLeaseInvalid, auth.CodeLeaseReplayed, auth.CodeLeaseExpired),
	}
	pending, err := loadSuspension(n.replica)
	if err != nil {
		return nil, err
	}
	l.suspension.Store(pending)
	if err := l.load(); err != nil {
		return nil, err
	}
	n.registry.MustRegister(l.rejectedLeases, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "tradepost", Name: "lease_seconds",
		Help: "Time for which this node can keep using its cached permissions without contact with a master. Below 0, the node is read-only."},
		func() float64 {
			if s := l.status(); s.hasLease {
				return s.remaining.Seconds()
			}
			return math.Inf(1)
		}))
	l.refresh()
	return l, nil
}

// load reads the lease file. A corrupt file is treated as missing: the masters' node records also contain
// the lease, and its age is then derived from the clock.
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
		var saved auth.Lease
		if saved, err = auth.ReadLease(f.Lease, l.ca); err == nil {
			l.signedText, l.timer = f.Lease, auth.LeaseTimer{Lease: saved, Age: time.Duration(f.AgeMillis) * time.Millisecond, UpdatedAt: f.At}
			l.timer.Uptime = time.Duration(f.UptimeMillis) * time.Millisecond
			l.timer.Corrected = time.Duration(f.CorrectedMillis) * time.Millisecond
		}
	}
	if err != nil {
		l.log.Warn("the lease file is corrupt; using the lease from the masters' node records", "file", l.path, "error", err)
		return nil
	}
	// An idle node saves its lease more often than its time. The difference must not count twice.
	if s := l.clock.State(); s.Estimated() && f.NodeTime.After(s.Time) && f.NodeTime.Sub(s.Time) <= idleClockSaveInterval {
		l.clock.Observe(f.NodeTime.Sub(s.Time), 0)
	}
	l.savedAt = f.NodeTime
	if f.Extension != "" {
		l.extensionCode = f.Extension
		if l.timer.Extended, _, err = l.timer.VerifyExtension(l.timer.ID(l.node, f.At), f.Extension); err != nil {
			l.log.Warn("ignoring the invalid extension code in the lease file", "file", l.path, "error", err)
		}
	}
	return nil
}

// Run refreshes the lease until ctx ends.
func (l *lease) Run(ctx context.Context) error {
	tick := time.NewTicker(leasePollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			l.refresh()
		}
	}
}

// A leaseStatus describes the lease and what it currently allows users to do on this node.
type leaseStatus struct {
	auth.LeaseState
	hasLease  bool          // the node has received a lease, which may have expired
	remaining time.Duration // time until expiry; negative after expiry
	age       time.Duration // time since the lease was signed
	term      time.Duration // how long the node stays readable after expiry
	id        auth.LeaseID
}

// refresh updates the age of the current lease and adopts the newest lease that the masters have signed.
func (l *lease) refresh() leaseStatus {
	l.mu.Lock()
	defer l.mu.Unlock()
	previousNumber, suspended := l.timer.Number, l.suspension.Load()
	if suspended != nil && !suspended.appliesAt(l.replica.Status()) {
		l.suspension.Store(nil)
	}
	now, masterTime := l.localAndMasterTime()
	l.timer.Advance(now, masterTime)
	for _, update := range l.collectUpdates() {
		if (!update.replacesSeenLease || suspended != nil) && update.Number < l.timer.Number {
			continue // an old lease from a former leader, or from before renewEarly
		}
		if err := l.timer.Renew(update.Lease, l.site, now, masterTime); err != nil {
			l.recordRejection(update.masterID, err)
			continue
		}
		l.signedText, l.extensionCode = update.signedText, ""
	}
	isStale := (l.timer.Age-l.savedAge).Abs() >= leaseSaveInterval || l.savedAt.After(l.clock.Now())
	if l.timer.Number != 0 && (l.timer.Number != previousNumber || isStale) {
		if err := l.save(l.timer, l.extensionCode); err != nil {
			l.log.Warn("failed to save the lease", "error", err)
		}
	}
	return l.statusLocked()
}

// renewEarly adopts a lease that the feed has yet to deliver, together with the suspension that makes it safe.
// signedText may be empty.
func (l *lease) renewEarly(signedText string, s *suspension) error {
	err := s.save(l.replica) // not under mu, because it waits for the journal
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspension.Store(s)
	if err == nil && signedText != "" && signedText != l.signedText {
		var signed auth.Lease
		if signed, err = auth.ReadLease(signedText, l.ca); err == nil {
			now, masterTime := l.localAndMasterTime()
			err = l.timer.Renew(signed, l.site, now, masterTime)
		}
		if err == nil {
			l.signedText, l.extensionCode = signedText, ""
		}
	}
	return errors.Join(err, l.save(l.timer, l.extensionCode))
}

// checkActor returns an error while the actor is suspended.
func (l *lease) checkActor(actor string) error {
	if l == nil {
		return nil
	}
	if s := l.suspension.Load(); s == nil || !slices.Contains(s.Actors, crm.FoldCase(actor)) {
		return nil
	}
	return &crm.Error{Code: crm.CodeForbidden, Item: actor,
		Message: "your access was changed at head office; try again when this branch has caught up"}
}

// localAndMasterTime returns the current time by this node's clock and by the upstream node's clock.
// masterTime is zero while the replica is offline. A system clock that appears to be ahead counts, because the node may
// really have been switched off for that long.
func (l *lease) localAndMasterTime() (now, masterTime time.Time) {
	clock := l.clock.State()
	if s := l.replica.Status(); s.Connected {
		masterTime = clock.Time.Add(s.ClockOffset)
	}
	return clock.Latest(), masterTime
}

// A leaseUpdate is a lease in a master's node record that this node has not processed yet.
type leaseUpdate struct {
	auth.Lease
	masterID          crm.NodeID
	signedText        string
	replacesSeenLease bool // this node has previously seen a different lease in the same master's record
}

// collectUpdates returns the leases that have appeared in the masters' node records since the last call,
// newest first. It rejects any lease that was not signed by the master whose record contains it.
func (l *lease) collectUpdates() (out []leaseUpdate) {
	membership, err := l.replica.Membership()
	if err != nil {
		l.log.Debug("failed to read the masters' leases", "error", err)
		return nil
	}
	for _, n := range membership.Nodes {
		previous, known := l.lastLeaseByMaster[n.Node]
		if !n.Active || n.Role != auth.RoleMaster || n.Lease == "" || n.Lease == previous {
			continue
		}
		if l.lastLeaseByMaster[n.Node] = n.Lease; n.Lease == l.signedText {
			continue
		}
		signed, err := auth.ReadLease(n.Lease, l.ca)
		if err == nil && crm.NodeID(signed.Signer.Node) != n.Node {
			err = &auth.Error{Code: auth.CodeLeaseInvalid, Msg: fmt.Sprintf("the record of master %d contains a lease signed by %s", n.Node, signed.Signer)}
		}
		if err != nil {
			l.recordRejection(n.Node, err)
			continue
		}
		out = append(out, leaseUpdate{signed, n.Node, n.Lease, known})
	}
	slices.SortFunc(out, func(a, b leaseUpdate) int { return cmp.Compare(b.Number, a.Number) })
	return out
}

// recordRejection records a rejected lease in the metrics, the log and the audit log.
func (l *lease) recordRejection(masterID crm.NodeID, reason error) {
	code := auth.CodeOf(reason)
	l.rejectedLeases.WithLabelValues(code).Inc()
	l.log.Warn("rejected a lease", "master", masterID, "code", code, "error", reason)
	if l.auditLog == nil {
		return
	}
	entry := audit.Entry{Time: l.clock.Now(), Actor: fmt.Sprintf("node:%d", masterID), Action: "lease", Route: "feed", Outcome: code}
	if err := l.auditLog.Add(entry); err != nil {
		l.log.Warn("failed to write the rejected lease to the audit log", "error", err)
	}
}

// save writes the lease file. The caller must hold mu.
func (l *lease) save(t auth.LeaseTimer, extensionCode string) error {
	now := l.clock.Now().UTC()
	b, err := json.Marshal(leaseFile{
		Lease: l.signedText, At: t.UpdatedAt.UTC().Round(0), Extension: extensionCode,
		AgeMillis: t.Age.Milliseconds(), UptimeMillis: t.Uptime.Milliseconds(), CorrectedMillis: t.Corrected.Milliseconds(),
		NodeTime: now,
	})
	if err == nil {
		err = atomicfile.Write(l.path, append(b, '\n'), 0o600)
	}
	if err == nil {
		l.savedAge, l.savedAt = t.Age, now
	}
	return err
}

// Extend implements fleet.Lease.
func (l *lease) Extend(code string, record func(auth.LeaseID, time.Time) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer.Advance(l.localAndMasterTime())
	s, extended := l.statusLocked(), l.timer
	if !s.hasLease {
		return &crm.Error{Code: auth.CodeExtensionInvalid, Item: "code", Message: "this node has not received a lease yet and needs no extension"}
	}
	if err := extended.Extend(l.node, l.site, code, l.clock.Now()); err != nil {
		return err
	}
	if err := record(s.id, extended.SignedAt.Add(extended.Extended)); err != nil {
		return err
	}
	if err := l.save(extended, code); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "extend lease", Item: "lease.json",
			Message: "the extension could not be saved: check the node's disk and enter the code again", Err: err}
	}
	l.timer, l.extensionCode = extended, code
	return nil
}

// Status implements fleet.Lease.
func (l *lease) Status() *api.LeaseStatus {
	s := l.status()
	if s.LeaseState != auth.LeaseOpen { // a new lease may have just arrived
		s = l.refresh()
	}
	if !s.hasLease || l.replica.Removed() {
		return nil
	}
	return &api.LeaseStatus{
		ID:                   s.id.String(),
		State:                s.String(),
		RemainingSeconds:     s.remaining.Seconds(),
		ReadRemainingSeconds: (s.remaining + s.term).Seconds(),
		ClockJumped:          s.id.CountedDays != 0,
		Warning:              s.warning(),
	}
}

// warning explains every state except auth.LeaseOpen.
func (s leaseStatus) warning() string {
	const remedy = "; reconnect it or ask head office for an extension code"
	switch s.LeaseState {
	case auth.LeaseExpiring:
		return "the offline lease expires in " + formatPeriod(s.remaining) + ", and the branch then becomes read-only" + remedy
	case auth.LeaseReadOnly:
		return "the offline lease has expired: the branch is read-only, and locks in " + formatPeriod(s.remaining+s.term) + remedy
	case auth.LeaseLocked:
		return "the offline lease has expired: the branch is locked" + remedy
	}
	return ""
}

// statusLocked returns the status without advancing the lease's age, and logs a change of state. The
// caller must hold mu.
func (l *lease) statusLocked() leaseStatus {
	s := leaseStatus{hasLease: l.timer.Number != 0, age: l.timer.Age, term: l.timer.Term(l.site), id: l.timer.ID(l.node, l.clock.Now())}
	s.LeaseState, s.remaining = l.timer.State(l.site)
	if previous := auth.LeaseState(l.lastState.Swap(uint32(s.LeaseState))); previous != s.LeaseState {
		l.log.Warn("lease state changed", "state", s.LeaseState, "previous", previous)
	}
	return s
}

// status advances the lease's age to the current time and returns the status.
func (l *lease) status() leaseStatus {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer.Advance(l.localAndMasterTime())
	return l.statusLocked()
}

// checkAccess returns an error if the lease state is deniedState or more restrictive. It refreshes the
// lease before it denies access, because the replica may be back online.
func (l *lease) checkAccess(deniedState auth.LeaseState) error {
	if l == nil || auth.LeaseState(l.lastState.Load()) < deniedState {
		return nil
	}
	s := l.refresh()
	if s.LeaseState < deniedState {
		return nil
	}
	reason := fmt.Sprintf("this branch has had no contact with head office for over %s", formatPeriod(s.age))
	if s.id.CountedDays != 0 {
		reason = "this branch has counted a jump of the server's clock as time offline"
	}
	if s.LeaseState == auth.LeaseLocked {
		message := reason + " and cannot verify your permissions: " +
			"records are hidden until it is back online or an extension code is entered, and no saved changes are lost"
		return &crm.Error{Code: crm.CodeLeaseLocked, Item: l.site, Message: message}
	}
	message := reason + " and cannot verify your permissions: " +
		"records are read-only until it is back online or an extension code is entered; " +
		"changes saved earlier are kept and will be synced"
	return &crm.Error{Code: crm.CodeLeaseExpired, Item: l.site, Message: message}
}

// formatPeriod formats d in days, hours or minutes, rounded down.
func formatPeriod(d time.Duration) string {
	switch hours := int(d.Hours()); {
	case hours >= 48:
		return fmt.Sprintf("%d days", hours/24)
	case hours >= 2:
		return fmt.Sprintf("%d hours", hours)
	case hours == 1:
		return "an hour"
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", int(d.Minutes()))
	}
	return "a minute"
}
