package upstream

import (
	"cmp"
	"slices"
	"time"
)

const (
	// rttSampleWeight is the weight of a new sample in the smoothed round-trip time (RTT).
	rttSampleWeight = 0.25
	// A candidate counts as better only if its RTT is at least 20% and at least 5 ms lower. Smaller gains are
	// not noticeable.
	maxRTTRatio       = 0.8
	minRTTImprovement = 5 * time.Millisecond
	// minBetterDuration is how long a candidate must stay better before the node switches to it.
	minBetterDuration = 3 * time.Minute
	// minSwitchInterval is the minimum time between two voluntary switches.
	minSwitchInterval = 10 * time.Minute
	// minPenalty is how long a candidate is tried last after its first failure. The penalty doubles with each
	// further failure, up to maxPenalty.
	minPenalty = 30 * time.Second
	maxPenalty = time.Hour
	// isolatedAfter is how long a master may be out of contact with the leader before the node tries another
	// one. While the master is isolated, it is also the minimum time between probes of a candidate that is
	// down.
	isolatedAfter = 30 * time.Second
)

// A candidate is a possible upstream: a master or relay that may serve this node.
type candidate struct {
	addr           string
	rtt            time.Duration // smoothed; 0: never measured
	probedAt       time.Time     // time of the last probe, successful or not
	down           bool          // the last probe failed
	betterSince    time.Time     // since when it has been better than the current upstream; zero if it is not
	nextPenalty    time.Duration // duration of the penalty for the next failure; 0 means minPenalty
	penalizedUntil time.Time     // until this time, the candidate is tried after the healthy ones
}

// A ranking holds the decisions of a Selector. It does not read the clock; callers pass the time. setCandidates sets
// its candidates and their initial order.
//
// It prefers the lowest RTT, with two exceptions. RTTs vary, so it leaves the current upstream only for
// one that has been clearly better for a while. And a candidate that recently failed is not tried first,
// however low its RTT.
type ranking struct {
	list         []*candidate
	current      string        // address of the current upstream; empty if there is none
	sessionStart time.Time     // start of the current session
	switchedAt   time.Time     // time of the last voluntary switch
	avoidAddr    string        // address to try last, because its data may be wrong
	resumeAddr   string        // address to prefer, because the network ended the last session with it
	lowestRTT    time.Duration // in the consecutive sessions with the last upstream; 0 if unknown
}

// setCandidates replaces the candidates. The order of addrs is the order of preference until RTTs are
// measured.
func (r *ranking) setCandidates(addrs []string) {
	var list []*candidate
	for _, addr := range addrs {
		cand := r.find(addr)
		if cand == nil {
			cand = &candidate{addr: addr}
		}
		list = append(list, cand)
	}
	r.list = list
}

func (r *ranking) find(addr string) *candidate {
	for _, cand := range r.list {
		if cand.addr == addr {
			return cand
		}
	}
	return nil
}

// recordRTT records an RTT sample and marks the candidate as up.
func (r *ranking) recordRTT(addr string, rtt time.Duration, now time.Time) {
	cand := r.find(addr)
	if cand == nil {
		return
	}
	rtt = max(rtt, time.Millisecond/2) // the clock may be too coarse to measure a shorter RTT, and 0 means never measured
	if addr == r.current {
		r.lowestRTT = min(rtt, cmp.Or(r.lowestRTT, rtt))
	}
	// An RTT cannot be lower than the network latency. A sample far below the estimate means that earlier
	// samples were inflated by packet loss or an outage.
	if cand.rtt == 0 || cand.down || rtt < cand.rtt/2 {
		cand.rtt = rtt
	}
	cand.rtt += time.Duration(rttSampleWeight * float64(rtt-cand.rtt))
	cand.probedAt, cand.down = now, false
}

// markUnreachable records a failed probe.
func (r *ranking) markUnreachable(addr string, now time.Time) {
	if cand := r.find(addr); cand != nil {
		cand.probedAt, cand.down, cand.betterSince = now, true, time.Time{}
	}
}

// penalize moves a candidate behind the healthy ones for a while, after a session could not be established
// or ended unexpectedly.
func (r *ranking) penalize(addr string, now time.Time) {
	if r.current == addr {
		r.current = ""
	}
	cand := r.find(addr)
	if cand == nil || now.Before(cand.penalizedUntil) {
		return // already penalized; it was tried only because all others failed too
	}
	penalty := max(cand.nextPenalty, minPenalty)
	cand.penalizedUntil, cand.nextPenalty, cand.betterSince = now.Add(penalty), min(2*penalty, maxPenalty), time.Time{}
}

// sessionStarted records the start of a session with a candidate.
func (r *ranking) sessionStarted(addr string, now time.Time) {
	if addr != r.resumeAddr {
		r.lowestRTT = 0
	}
	r.current, r.sessionStart = addr, now
	for _, cand := range r.list {
		cand.betterSince = time.Time{}
	}
}

// clearPenalty resets the penalty of the current upstream after a stable session.
func (r *ranking) clearPenalty() {
	if cand := r.find(r.current); cand != nil {
		cand.nextPenalty, cand.penalizedUntil = 0, time.Time{}
	}
}

// order returns the addresses to try: measured candidates by RTT, then unmeasured ones in their
// given order, and last those that recently failed. resumeAddr gives way only to one that is twice as near.
func (r *ranking) order(now time.Time) []string {
	rank := func(cand *candidate) int {
		switch {
		case cand.addr == r.avoidAddr:
			return 4
		case cand.down:
			return 3
		case now.Before(cand.penalizedUntil):
			return 2
		case cand.rtt == 0:
			return 1
		}
		return 0
	}
	distance := func(cand *candidate) time.Duration {
		if cand.addr == r.resumeAddr { // its smoothed RTT includes the queue of a busy link
			return r.lowestRTT / 2
		}
		return cand.rtt
	}
	list := slices.Clone(r.list)
	slices.SortStableFunc(list, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(distance(a), distance(b)))
	})
	var out []string
	for _, cand := range list {
		out = append(out, cand.addr)
	}
	return out
}

// checkIsolated reports whether to leave the current master because it has lost contact with the leader,
// and another candidate may have newer data. If all masters are isolated, penalties limit how often the
// node switches. If the other candidates are marked down, it returns the addresses to probe again, because
// they may be reachable by now.
func (r *ranking) checkIsolated(sinceLeaderContact time.Duration, now time.Time) (leave bool, toProbe []string) {
	if min(sinceLeaderContact, now.Sub(r.sessionStart)) <= isolatedAfter {
		return false, nil
	}
	for _, cand := range r.list {
		switch {
		case cand.addr == r.current || cand.addr == r.avoidAddr || now.Before(cand.penalizedUntil):
		case !cand.down:
			return true, nil
		case now.Sub(cand.probedAt) >= isolatedAfter:
			toProbe = append(toProbe, cand.addr)
		}
	}
	return false, toProbe
}

// switchTarget compares the candidates with the current upstream and returns the address to switch to, or
// "" to stay.
func (r *ranking) switchTarget(now time.Time) (to string) {
	current := r.find(r.current)
	if current == nil || current.rtt == 0 {
		return ""
	}
	var best *candidate
	for _, cand := range r.list {
		if cand == current || !clearlyBetter(cand, current) || now.Before(cand.penalizedUntil) || cand.addr == r.avoidAddr {
			cand.betterSince = time.Time{}
			continue
		}
		if cand.betterSince.IsZero() {
			cand.betterSince = now
		}
		if best == nil || cand.rtt < best.rtt {
			best = cand
		}
	}
	if best == nil || now.Sub(best.betterSince) < minBetterDuration || !r.switchedAt.IsZero() && now.Sub(r.switchedAt) < minSwitchInterval {
		return ""
	}
	return best.addr
}

// clearlyBetter reports whether cand has a significantly lower RTT than current.
func clearlyBetter(cand, current *candidate) bool {
	return !cand.down && clearlyLower(cand.rtt, current.rtt)
}

// clearlyLower compares two RTTs. It returns false if either is 0, which means unknown.
func clearlyLower(rtt, than time.Duration) bool {
	return rtt > 0 && rtt <= than-minRTTImprovement && float64(rtt) <= maxRTTRatio*float64(than)
}

// unprobed returns the addresses that were never probed, or none if there is only one candidate.
func (r *ranking) unprobed() (out []string) {
	for _, cand := range r.list {
		if cand.probedAt.IsZero() && len(r.list) > 1 {
			out = append(out, cand.addr)
		}
	}
	return out
}

// dueForProbe returns the addresses to probe in one round: those never probed, those clearly better than
// the current upstream, and the least recently probed of the rest. A single candidate is never probed, because
// there is nothing to choose.
func (r *ranking) dueForProbe() []string {
	if len(r.list) < 2 {
		return nil
	}
	current := r.find(r.current)
	var out []string
	var oldest *candidate
	for _, cand := range r.list {
		switch {
		case cand.addr == r.current:
		case cand.probedAt.IsZero(), current != nil && current.rtt > 0 && clearlyBetter(cand, current):
			out = append(out, cand.addr)
		case oldest == nil || cand.probedAt.Before(oldest.probedAt):
			oldest = cand
		}
	}
	if oldest != nil {
		out = append(out, oldest.addr)
	}
	return out
}
