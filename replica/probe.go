package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/store"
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

// errSwitchingUpstream ends a session because another node is nearer.
var errSwitchingUpstream = errors.New("switching to a nearer upstream")

// errIsolated ends a session with a master that has lost contact with the leader.
var errIsolated = errors.New("the master has lost contact with the leader; trying another one")

// shouldLeaveIsolated reports whether to disconnect from a master whose last contact with the leader was
// ageMillis ago. It never interrupts a catch-up. If alternatives must be probed first, it asks probeLoop
// to do so at once.
func (r *Replica) shouldLeaveIsolated(ageMillis uint32, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	leave, toProbe := r.link.selector.checkIsolated(time.Duration(ageMillis)*time.Millisecond, now)
	if len(toProbe) > 0 {
		select {
		case r.probeNow <- toProbe:
		default: // a probe is already queued
		}
	}
	return leave && !r.pos.hasStaged()
}

// Upstreams returns the upstream addresses without duplicates: the configured ones, then those from the
// last Welcome, then those in the membership records.
func (r *Replica) Upstreams() []string {
	r.mu.Lock()
	fromWelcome := r.link.masters
	r.mu.Unlock()
	var fromMembership []string
	err := r.base.View(func(tx *store.Tx) error {
		membership, err := r.membership.At(tx)
		if err == nil {
			fromMembership = membership.CandidateAddresses(0, r.cfg.ID.Node)
		}
		return err
	})
	if err != nil {
		r.cfg.Logger.Debug("failed to read upstream addresses from the base", "error", err)
	}
	var out []string
	for _, addr := range slices.Concat(r.cfg.Masters(), fromWelcome, fromMembership) {
		if addr != "" && !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out
}

// withSelector refreshes the selector's candidates and calls edit with it, holding r.mu.
func (r *Replica) withSelector(edit func(*selector)) {
	addrs := r.Upstreams()
	r.mu.Lock()
	c := &r.link.selector
	c.setCandidates(addrs)
	c.avoidAddr = r.link.avoidAddr
	edit(c)
	r.mu.Unlock()
}

// rankedAddresses returns the addresses to try, best first. If there are several, it first probes those
// that were never probed.
func (r *Replica) rankedAddresses(ctx context.Context) (out []string) {
	var unprobed []string
	r.withSelector(func(c *selector) { unprobed = c.unprobed() })
	r.probeAll(ctx, unprobed, initialProbeTimeout)
	r.withSelector(func(c *selector) { out = c.order(r.cfg.Now()) })
	return out
}

// probeLoop probes the candidates, and ends the session when one is clearly nearer than the current
// upstream.
func (r *Replica) probeLoop(ctx context.Context) error {
	for {
		var due []string
		select {
		case <-ctx.Done():
			return nil
		case due = <-r.probeNow:
		case <-time.After(probeInterval/2 + r.randomDelay(probeInterval)):
			r.withSelector(func(c *selector) { due = c.dueForProbe() })
		}
		r.probeAll(ctx, due, probeTimeout)
		r.switchIfNearer(ctx)
	}
}

// switchIfNearer ends the session if the selector prefers another upstream. It never interrupts a
// catch-up.
func (r *Replica) switchIfNearer(ctx context.Context) {
	target := func() (s *session, to string) {
		r.withSelector(func(c *selector) {
			if s = r.link.session; s != nil && !r.pos.hasStaged() && r.pos.rev > 0 {
				to = c.switchTarget(r.cfg.Now())
			}
		})
		return s, to
	}
	s, to := target()
	if to == "" {
		return
	}
	// The upstream's RTT comes from heartbeats, which wait behind the session's data. Simultaneous probes wait equally.
	rtts := r.probeAll(ctx, []string{to, s.addr}, probeTimeout)
	if current, still := target(); current != s || still == "" || !clearlyLower(rtts[0], rtts[1]) {
		return
	}
	r.withSelector(func(c *selector) {
		c.switchedAt = r.cfg.Now()
		r.link.upstreamSwitches++
	})
	r.cfg.Logger.Info("switching to a nearer upstream", "from", s.addr, "to", to)
	s.requestClose(errSwitchingUpstream)
}

// probeAll probes the addresses concurrently by opening and closing a connection to each. It returns their
// RTTs, with 0 for a failure.
func (r *Replica) probeAll(ctx context.Context, addrs []string, timeout time.Duration) []time.Duration {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var wg sync.WaitGroup
	rtts := make([]time.Duration, len(addrs))
	for i, addr := range addrs {
		wg.Go(func() {
			startedAt := r.cfg.Now()
			c, err := r.cfg.Dial(ctx, addr)
			now := r.cfg.Now()
			if err == nil {
				_ = c.Close()
				rtts[i] = max(now.Sub(startedAt), 1)
			}
			r.withSelector(func(c *selector) {
				if err != nil {
					c.markUnreachable(addr, now)
					return
				}
				c.recordRTT(addr, now.Sub(startedAt), now)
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

// Upstreams returns the status of each candidate, in the order given to setCandidates.
func (c *selector) Upstreams() []Candidate {
	var out []Candidate
	for _, k := range c.list {
		out = append(out, Candidate{k.addr, k.rtt, k.addr == c.current, k.down})
	}
	return out
}
