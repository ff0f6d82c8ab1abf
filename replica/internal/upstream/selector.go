// Package upstream chooses the master or relay that a replica connects to.
//
// A [Selector] measures the round-trip time (RTT) to each candidate, and receives each session's result. It ranks the
// candidates for the next session, and says when the current one should end. It never opens or ends a session itself.
package upstream

import (
	"context"
	"net"
	"sync"
	"time"
)

const (
	// probeInterval is the time between rounds of probes of the other candidates, with ±50% jitter. A probe
	// opens a connection, which costs about 400 bytes, and a round probes one or two nodes.
	probeInterval = 2 * time.Minute
	// probeTimeout is the timeout of a periodic probe.
	probeTimeout = 3 * time.Second
	// initialProbeTimeout is the timeout of the probes that rank the candidates before connecting.
	initialProbeTimeout = time.Second
	// stableAfter is how long a session must last to clear the upstream's penalty.
	stableAfter = 5 * time.Minute
)

// A Config configures a Selector. All fields are required.
type Config struct {
	// Addresses returns the current candidates as host:port, in order of preference until their RTTs are known.
	Addresses func() []string
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
	Now       func() time.Time
	Jitter    func(limit time.Duration) time.Duration // returns a random duration in [0, limit]
}

// A Selector chooses the upstream. It is safe for concurrent use.
//
// RecordRTT, ShouldLeave, SwitchTarget, Avoid and Status do no I/O, so the caller may hold its own locks. The other
// methods may call Config.Addresses and Config.Dial.
type Selector struct {
	cfg      Config
	probeNow chan []string // addresses that ProbeNext must probe immediately

	mu       sync.Mutex // protects the fields below
	ranking  ranking
	switches int // calls of RecordSwitch
}

// NewSelector returns a Selector that has measured nothing yet.
func NewSelector(c Config) *Selector { return &Selector{cfg: c, probeNow: make(chan []string, 1)} }

// update refreshes the candidates and calls edit, holding s.mu.
func (s *Selector) update(edit func(*ranking)) {
	addrs := s.cfg.Addresses()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ranking.setCandidates(addrs)
	edit(&s.ranking)
}

// Ranked returns the addresses to try, best first. If there are several, it first probes those that were never
// probed, which takes at most a second.
func (s *Selector) Ranked(ctx context.Context) (addrs []string) {
	var unprobed []string
	s.update(func(r *ranking) { unprobed = r.unprobed() })
	s.probe(ctx, unprobed, initialProbeTimeout)
	s.update(func(r *ranking) { addrs = r.order(s.cfg.Now()) })
	return addrs
}

// ConnectFailed ranks addr behind the healthy candidates for a while.
func (s *Selector) ConnectFailed(addr string) {
	s.update(func(r *ranking) { r.penalize(addr, s.cfg.Now()) })
}

// Avoid ranks addr last until Avoid is called again, because its data may be wrong.
func (s *Selector) Avoid(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ranking.avoidAddr = addr
}

// SessionStarted makes addr the current upstream. rtt is that of the handshake.
func (s *Selector) SessionStarted(addr string, rtt time.Duration) {
	now := s.cfg.Now()
	s.update(func(r *ranking) {
		r.sessionStarted(addr, now)
		r.recordRTT(addr, rtt, now)
	})
}

// An Ending describes how a session ended.
type Ending struct {
	ConnectionLost bool // the network ended it, so the same upstream is preferred for the next one
	Unhealthy      bool // the upstream was silent, isolated or wrong, so the healthy ones come first for a while
}

// SessionEnded records the end of the session with addr.
func (s *Selector) SessionEnded(addr string, e Ending) {
	now := s.cfg.Now()
	s.update(func(r *ranking) {
		if now.Sub(r.sessionStart) >= stableAfter {
			r.clearPenalty()
		}
		r.current, r.resumeAddr = "", ""
		if e.ConnectionLost {
			r.resumeAddr = addr
		}
		if e.Unhealthy {
			r.penalize(addr, now)
		}
	})
}

// RecordRTT records an RTT of the current session. Without a session it does nothing.
func (s *Selector) RecordRTT(rtt time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ranking.recordRTT(s.ranking.current, rtt, s.cfg.Now())
}

// ShouldLeave reports whether to leave the current master because it has lost contact with the leader. If the
// alternatives must be probed first, it returns false and wakes ProbeNext.
func (s *Selector) ShouldLeave(sinceLeaderContact time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	leave, toProbe := s.ranking.checkIsolated(sinceLeaderContact, s.cfg.Now())
	if len(toProbe) > 0 {
		select {
		case s.probeNow <- toProbe:
		default: // a probe is already queued
		}
	}
	return leave
}

// ProbeNext waits until a round of probes is due, and runs it. It returns false if ctx ends first.
func (s *Selector) ProbeNext(ctx context.Context) bool {
	var due []string
	select {
	case <-ctx.Done():
		return false
	case due = <-s.probeNow:
	case <-time.After(probeInterval/2 + s.cfg.Jitter(probeInterval)):
		s.update(func(r *ranking) { due = r.dueForProbe() })
	}
	s.probe(ctx, due, probeTimeout)
	return true
}

// SwitchTarget returns a candidate that has seemed clearly nearer than the current upstream for some minutes, or "".
// Call it after each round of probes, and confirm the result with IsNearer.
func (s *Selector) SwitchTarget() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ranking.switchTarget(s.cfg.Now())
}

// IsNearer probes both addresses and reports whether addr is clearly nearer. The current upstream's RTT comes from
// heartbeats, which wait behind the session's data, whereas simultaneous probes wait equally.
func (s *Selector) IsNearer(ctx context.Context, addr, than string) bool {
	rtts := s.probe(ctx, []string{addr, than}, probeTimeout)
	return clearlyLower(rtts[0], rtts[1])
}

// RecordSwitch records that the caller is leaving for a nearer upstream, which delays the next such switch.
func (s *Selector) RecordSwitch() {
	s.update(func(r *ranking) {
		r.switchedAt = s.cfg.Now()
		s.switches++
	})
}

// probe probes the addresses concurrently by opening and closing a connection to each. It returns their
// RTTs, with 0 for a failure.
func (s *Selector) probe(ctx context.Context, addrs []string, timeout time.Duration) []time.Duration {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var wg sync.WaitGroup
	rtts := make([]time.Duration, len(addrs))
	for i, addr := range addrs {
		wg.Go(func() {
			startedAt := s.cfg.Now()
			c, err := s.cfg.Dial(ctx, addr)
			now := s.cfg.Now()
			if err == nil {
				_ = c.Close()
				rtts[i] = max(now.Sub(startedAt), 1)
			}
			s.update(func(r *ranking) {
				if err != nil {
					r.markUnreachable(addr, now)
					return
				}
				r.recordRTT(addr, now.Sub(startedAt), now)
			})
		})
	}
	wg.Wait()
	return rtts
}

// A Candidate is a possible upstream: a master or relay that may serve this node.
type Candidate struct {
	Address string        `json:"address"`
	RTT     time.Duration `json:"rtt_ns,omitempty"` // smoothed; 0 if not measured yet
	InUse   bool          `json:"in_use,omitempty"`
	Down    bool          `json:"down,omitempty"` // the last probe failed
}

// Status returns the candidates in the order of Config.Addresses, and the number of switches to a nearer upstream.
func (s *Selector) Status() (candidates []Candidate, switches int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.ranking.list {
		candidates = append(candidates, Candidate{c.addr, c.rtt, c.addr == s.ranking.current, c.down})
	}
	return candidates, s.switches
}
