package gossip

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// State is a member's liveness as seen by this node.
type State int

const (
	// Alive nodes answer direct or indirect probes.
	Alive State = iota
	// Suspect nodes did not answer this node's last probe directly, indirectly or over a stream. Nodes that
	// only other members suspect are not shown, because memberlist does not expose them.
	Suspect
	// Dead nodes were suspected and did not refute it in time.
	Dead
	// Left nodes left the cluster gracefully.
	Left
)

// String returns "alive", "suspect", "dead" or "left".
func (s State) String() string {
	switch s {
	case Alive:
		return "alive"
	case Suspect:
		return "suspect"
	case Dead:
		return "dead"
	case Left:
		return "left"
	}
	return "unknown"
}

// departed reports whether memberlist no longer counts a node in state s as a member.
func (s State) departed() bool { return s == Dead || s == Left }

// A Member is a node of the cluster as this node sees it.
type Member struct {
	Meta
	State    State
	RTT      time.Duration // smoothed round-trip time from this node; valid only if RTTKnown
	RTTKnown bool          // false for this node itself and until a probe was answered
	Since    time.Time     // when State last changed, by this node's clock
}

// departedRetention is how long a node stays listed after it died or left.
const departedRetention = 24 * time.Hour

// rttGain is the weight of a new sample in the smoothed RTT, as in TCP
// (RFC 6298, alpha).
const rttGain = 1.0 / 8

// A memberTable holds the members by memberlist name. It tracks what memberlist does not expose: the
// suspect state, the difference between dead and left, and the dead nodes themselves.
type memberTable struct {
	changed chan struct{} // capacity 1; signaled when anything but an RTT changes

	mu      sync.Mutex // protects what follows; taken under memberlist's node lock
	members map[string]*member
	stopped bool // ignore updates, because memberlist's timers still fire after shutdown
}

type member struct {
	Member
	gossipAddr string // address of the gossip port
}

func newMemberTable() *memberTable {
	return &memberTable{changed: make(chan struct{}, 1), members: make(map[string]*member)}
}

// put records an announcement that memberlist accepted.
func (t *memberTable) put(name string, a announcement, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	m, ok := t.members[name]
	if !ok {
		m = &member{Member: Member{Since: now}}
		t.members[name] = m
	}
	m.Meta, m.gossipAddr = a.Meta, a.GossipAddr
	state := Alive
	if a.Leaving {
		state = Left
	}
	m.setState(state, now)
	t.signalChanged()
}

// markDead records that memberlist removed a node.
func (t *memberTable) markDead(name string, now time.Time) {
	t.updateState(name, now, func(m *member) State {
		if m.State == Left {
			return Left
		}
		return Dead
	})
}

// markSuspect records that this node's probe of the named node failed.
func (t *memberTable) markSuspect(name string, now time.Time) {
	t.updateState(name, now, func(m *member) State {
		if m.State == Alive {
			return Suspect
		}
		return m.State
	})
}

// clearSuspect returns a suspect node to the alive state. Other states are unchanged.
func (t *memberTable) clearSuspect(name string, now time.Time) {
	t.updateState(name, now, func(m *member) State {
		if m.State == Suspect {
			return Alive
		}
		return m.State
	})
}

// recordRTT updates a node's smoothed RTT with the round-trip time of one answered probe.
func (t *memberTable) recordRTT(name string, rtt time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m, ok := t.members[name]
	if !ok || t.stopped || rtt < 0 {
		return
	}
	if !m.RTTKnown {
		m.RTT, m.RTTKnown = rtt, true
		return
	}
	m.RTT += time.Duration(rttGain * float64(rtt-m.RTT))
}

func (t *memberTable) updateState(name string, now time.Time, next func(*member) State) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m, ok := t.members[name]
	if !ok || t.stopped {
		return
	}
	if m.setState(next(m), now) {
		t.signalChanged()
	}
}

func (m *member) setState(s State, now time.Time) bool {
	if m.State == s {
		return false
	}
	m.State, m.Since = s, now
	return true
}

// signalChanged notifies the Changes channel. t.mu must be held.
func (t *memberTable) signalChanged() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// prune drops the nodes that died or left more than departedRetention ago.
func (t *memberTable) prune(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := len(t.members)
	maps.DeleteFunc(t.members, func(_ string, m *member) bool {
		return m.State.departed() && now.Sub(m.Since) > departedRetention
	})
	if len(t.members) != before {
		t.signalChanged()
	}
}

func (t *memberTable) stopUpdates() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
}

// list returns the members, sorted by node ID.
func (t *memberTable) list() []Member {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := make([]Member, 0, len(t.members))
	for _, m := range t.members {
		list = append(list, m.Member)
	}
	slices.SortFunc(list, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

func (t *memberTable) rtt(name string) (time.Duration, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m, ok := t.members[name]
	if !ok || !m.RTTKnown {
		return 0, false
	}
	return m.RTT, true
}

// counts returns how many nodes other than self are listed, and how many of those have neither died nor
// left.
func (t *memberTable) counts(self string) (known, live int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, m := range t.members {
		if name == self {
			continue
		}
		known++
		if !m.State.departed() {
			live++
		}
	}
	return known, live
}

// missingAddresses returns the addresses of seeds and dead nodes, except those in use by a live node,
// sorted and deduplicated. Nodes that left do not count as missing.
func (t *memberTable) missingAddresses(seeds []string) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	addrs := slices.Clone(seeds)
	live := make(map[string]bool)
	for _, m := range t.members {
		switch {
		case m.State == Dead:
			addrs = append(addrs, m.gossipAddr)
		case !m.State.departed():
			live[m.gossipAddr] = true
		}
	}
	addrs = slices.DeleteFunc(addrs, func(addr string) bool { return addr == "" || live[addr] })
	slices.Sort(addrs)
	return slices.Compact(addrs)
}
