package replica

import (
	"cmp"
	"errors"
	"io"
	"net"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/peer"
	"github.com/tradepost-crm/tradepost/replica/internal/upstream"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A Status describes the state of the node. Times are UTC. A zero time or revision means never.
type Status struct {
	Site      string     `json:"site"`
	Node      crm.NodeID `json:"node"`
	Ready     bool       `json:"ready"`
	Connected bool       `json:"connected"`
	Master    string     `json:"master,omitempty"`     // address of the current or last master
	LastError string     `json:"last_error,omitempty"` // why there is no session
	Code      crm.Code   `json:"code,omitempty"`       // code of the last error; fenced and frozen need an operator
	Err       error      `json:"-"`                    // LastError; it joins the errors of all upstreams

	Transfer Transfer `json:"transfer"`

	Candidates      []upstream.Candidate `json:"candidates,omitempty"`       // possible upstreams
	UpstreamChanges int                  `json:"upstream_changes,omitempty"` // switches to a nearer upstream since Open
	Relay           *RelayStatus         `json:"relay,omitempty"`            // nil if this node is not a relay

	RTT         time.Duration `json:"rtt_ns"`
	ClockOffset time.Duration `json:"offset_ns"` // how far the master's clock is ahead

	Protocol          uint16    `json:"protocol"` // last negotiated protocol version
	Timeline          uint64    `json:"timeline"`
	Cursor            crm.Rev   `json:"cursor"`
	SwitchingTimeline bool      `json:"switching_timeline,omitempty"` // the base is switching to Timeline; readers still see the old timeline
	Revision          crm.Rev   `json:"revision"`                     // latest known revision of the masters
	AsOf              time.Time `json:"as_of,omitzero"`
	LagSeconds        float64   `json:"lag_seconds"` // seconds since AsOf

	Seq          crm.Seq `json:"seq"`           // newest local edit
	CommittedSeq crm.Seq `json:"committed_seq"` // newest local edit that the masters have committed
	Outbox       struct {
		Entries  int       `json:"entries"`
		Internal int       `json:"internal,omitempty"` // entries created by the node itself rather than by a user, counted since Open
		Bytes    int       `json:"bytes"`
		Oldest   time.Time `json:"oldest,omitzero"`
	} `json:"outbox"`

	VerifiedRev             crm.Rev           `json:"verified"`                   // last revision at which the digests matched those of the masters
	Diverged                []crm.TerritoryID `json:"diverged,omitempty"`         // territories with a pending repair
	DivergedSince           time.Time         `json:"diverged_since,omitzero"`    // start of the oldest pending repair
	DivergedBuckets         int               `json:"diverged_buckets,omitempty"` // buckets known to differ in those territories
	RepairStuck             bool              `json:"repair_stuck,omitempty"`     // repairs have failed; see the log
	RepairedTerritories     int               `json:"repaired,omitempty"`         // territories repaired since Open
	RepairedRecords         int               `json:"repaired_records,omitempty"` // records changed by those repairs
	DiscardedCorruptRecords int               `json:"overwritten,omitempty"`      // corrupt records replaced or dropped without a repair since Open

	// corrupt local edits discarded since Open that no master had confirmed receiving
	AbandonedEdits int `json:"abandoned,omitempty"`
	// describes corruption of the journal or of the whole base; empty if there is none
	Corruption     string `json:"damage,omitempty"`
	JournalCorrupt bool   `json:"-"` // the node refuses edits
	SyncFailed     bool   `json:"-"` // a file rejects writes until an fsync succeeds

	StagedRev crm.Rev `json:"staged,omitempty"` // revision that the current catch-up or bootstrap has reached
	TargetRev crm.Rev `json:"target,omitempty"` // revision at which that catch-up or bootstrap ends
}

// Status returns the current state of the node.
func (r *Replica) Status() Status {
	ready := r.state.ready() == nil
	relay := r.relayStatus()
	// Hold all three locks, so that the figures describe one moment.
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	r.repairer.mu.Lock()
	defer r.repairer.mu.Unlock()
	r.outbox.mu.Lock()
	defer r.outbox.mu.Unlock()
	l, p := &r.state.link, r.state.pos
	s := Status{
		Site:                    r.cfg.ID.Site,
		Node:                    r.cfg.ID.Node,
		Ready:                   ready,
		Connected:               l.sessionState != nil,
		Master:                  l.addr,
		Relay:                   relay,
		RTT:                     l.rtt,
		ClockOffset:             l.clockOffset,
		Protocol:                l.protocolVersion,
		Timeline:                p.timeline,
		Cursor:                  p.rev,
		SwitchingTimeline:       p.isSwitching(),
		Revision:                max(l.head, p.rev),
		AsOf:                    l.asOf,
		Seq:                     p.lastSeq,
		CommittedSeq:            p.decidedSeq,
		VerifiedRev:             l.verifiedRev,
		RepairedTerritories:     r.repairer.counts.repairedTerritories,
		RepairedRecords:         r.repairer.counts.repairedRecords,
		DiscardedCorruptRecords: r.repairer.counts.discardedCorruptRecords,
		AbandonedEdits:          r.repairer.counts.abandonedEdits,
		Corruption:              cmp.Or(r.repairer.journalCorruptionCause, r.repairer.baseCorruptionCause),
		JournalCorrupt:          r.repairer.journalCorruptionCause != "",
		StagedRev:               p.stagedRev,
		TargetRev:               p.targetRev,
	}
	for _, failed := range r.repairer.syncFailures.Range {
		s.SyncFailed = s.SyncFailed || failed.(bool)
	}
	s.Candidates, s.UpstreamChanges = r.selector.Status()
	for _, repair := range r.repairer.pending {
		s.Diverged = append(s.Diverged, repair.territory)
		s.DivergedBuckets += repair.buckets.Len()
		s.RepairStuck = s.RepairStuck || repair.stuck
		if since := time.UnixMilli(repair.detectedAtMillis).UTC(); s.DivergedSince.IsZero() || since.Before(s.DivergedSince) {
			s.DivergedSince = since
		}
	}
	if l.lastError != nil {
		s.Err, s.LastError, s.Code = l.lastError, l.lastError.Error(), sessionErrorCode(l.lastError)
	}
	if !l.asOf.IsZero() {
		s.LagSeconds = max(0, r.cfg.Now().Sub(l.asOf).Seconds())
	}
	s.Transfer = l.transferStatus(p, r.outbox.depth.Entries)
	s.Outbox.Entries, s.Outbox.Bytes = r.outbox.depth.Entries, r.outbox.depth.Bytes
	for _, seq := range r.state.announcementSeqs {
		if seq > p.decidedSeq && s.Outbox.Internal < s.Outbox.Entries {
			s.Outbox.Internal++
		}
	}
	if r.outbox.depth.OldestSavedAtMillis != 0 {
		s.Outbox.Oldest = time.UnixMilli(r.outbox.depth.OldestSavedAtMillis).UTC()
	}
	return s
}

// sessionErrorCode returns the code for an error that ended or prevented a session. Network errors map to
// unavailable instead of internal.
func sessionErrorCode(err error) crm.Code {
	code := crm.CodeOf(err)
	_, isNetErr := errors.AsType[net.Error](err)
	_, isDialErr := errors.AsType[*peer.DialError](err)
	isClosed := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed)
	if code == crm.CodeInternal && (isNetErr || isDialErr || isClosed) {
		return crm.CodeUnavailable
	}
	return code
}

// A RelayStatus describes the state of a relay.
type RelayStatus struct {
	Address   string `json:"address"`
	Nodes     int    `json:"nodes"`                // connected downstream nodes
	LastError string `json:"last_error,omitempty"` // why the relay cannot serve
}

func (r *Replica) relayStatus() *RelayStatus {
	if r.relay == nil {
		return nil
	}
	s := &RelayStatus{Address: r.cfg.Relay.Address, Nodes: len(r.relay.server.Sessions())}
	if err := r.relay.ready(); err != nil {
		s.LastError = err.Error()
	}
	return s
}

// DownstreamSessions returns the relay's downstream sessions, or nil if this node is not a relay.
func (r *Replica) DownstreamSessions() []serving.SessionStatus {
	if r.relay == nil {
		return nil
	}
	return r.relay.server.Sessions()
}
