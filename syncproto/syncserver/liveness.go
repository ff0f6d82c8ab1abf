package syncserver

import (
	"maps"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// UnreachableAfter is how long a node must be silent to count as unreachable. The last contact with a
// connected node is at most 22 s old at a master: 20 s for heartbeats and relays, and 2 s to reach the other
// masters.
const UnreachableAfter = 25 * time.Second

// A Liveness is one master's view of which nodes are in contact with the cluster. It is informational, and is
// never used to admit or remove a node. Its methods are pure.
type Liveness struct {
	At          time.Time     // when the view was current; zero if no master could be asked
	Uptime      time.Duration // how long the master had been running by then
	LastContact map[crm.NodeID]time.Time
}

// Reachable reports whether the node was heard from within UnreachableAfter. known is false if the view is
// not current, or if the master has not been running long enough to tell.
func (l Liveness) Reachable(n crm.NodeID) (reachable, known bool) {
	if l.At.IsZero() {
		return false, false
	}
	reachable = l.At.Sub(l.LastContact[n]) < UnreachableAfter
	return reachable, reachable || l.Uptime >= UnreachableAfter
}

// Answer returns the reply to [syncproto.AskContacts].
func (l Liveness) Answer() *syncproto.Answer {
	millis := func(d time.Duration) uint64 { return uint64(min(max(0, d.Milliseconds()), syncproto.MaxAgeMillis)) }
	a := &syncproto.Answer{UptimeMillis: millis(l.Uptime)}
	nodes := sortedKeys(l.LastContact)
	for _, n := range nodes[max(0, len(nodes)-syncproto.MaxContacts):] { // the lowest IDs are the likeliest to be removed
		// Add a millisecond, so that truncation cannot make a contact newer each time it is passed on.
		a.Contacts = append(a.Contacts, syncproto.Contact{Node: n, AgeMillis: millis(l.At.Sub(l.LastContact[n]) + time.Millisecond)})
	}
	return a
}

// LivenessOf is the inverse of [Liveness.Answer], for a request that was sent at askedAt. Counting from the
// request overestimates each age by the transit time. Counting from the reply would underestimate it, and two
// masters that ask each other would keep a dead node alive.
func LivenessOf(a *syncproto.Answer, askedAt time.Time) Liveness {
	l := Liveness{At: askedAt, Uptime: time.Duration(a.UptimeMillis) * time.Millisecond, LastContact: map[crm.NodeID]time.Time{}}
	for _, c := range a.Contacts {
		l.LastContact[c.Node] = askedAt.Add(-time.Duration(c.AgeMillis) * time.Millisecond)
	}
	return l
}

// Contacts holds the latest known contact with each node, in memory. The zero value is ready, and it is safe
// for concurrent use.
type Contacts struct {
	mu   sync.Mutex // protects last
	last map[crm.NodeID]time.Time
}

// Record records a contact, unless a later one is known.
func (c *Contacts) Record(n crm.NodeID, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil {
		c.last = map[crm.NodeID]time.Time{}
	}
	if at.After(c.last[n]) {
		c.last[n] = at
	}
}

// Merge records the contacts of another node's view.
func (c *Contacts) Merge(l Liveness) {
	for n, at := range l.LastContact {
		c.Record(n, at)
	}
}

// All returns a copy of the contacts.
func (c *Contacts) All() map[crm.NodeID]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.last)
}
