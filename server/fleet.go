package server

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

const (
	// tellEvery is the time between two conversations about how nodes are, and tellMore what each
	// node that is known adds to it.
	tellEvery = 10 * time.Second
	tellMore  = 100 * time.Millisecond
	// tellRarely is the longest pause of a branch: a conversation has 6 kB, and a long line that is idle 15 B/s.
	tellRarely = 10 * time.Minute
	// keptTold is how long it is remembered what a node said last.
	keptTold = 30 * 24 * time.Hour
)

// A pulse is what a node has said of itself.
type pulse struct {
	Node   crm.NodeID `json:"node"`
	At     int64      `json:"at"`     // by its own clock, in Unix milliseconds: the order of what it says
	Age    int64      `json:"age"`    // milliseconds since then, as far as who passes it on knows
	Vitals api.Vitals `json:"vitals"` //

	heard time.Time // when it was said, by this node's clock
	below bool      // it came from the node itself, or through a relay that this one serves
}

// A fleet is what a node knows of the others by what they say. It is for people only: nobody is
// refused or trusted because of it.
type fleet struct {
	mu sync.Mutex // protects by
	by map[crm.NodeID]pulse
}

// learn takes what the node from has said to self. Of others it is believed if it is newer than what
// is known: what goes around in a circle never gets younger. Nobody has said anything after now, or
// no truth would come later than that.
func (f *fleet) learn(list []pulse, from, self crm.NodeID, below bool, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.by == nil {
		f.by = map[crm.NodeID]pulse{}
	}
	for _, t := range list {
		t.At, t.Age = min(t.At, now.UnixMilli()), min(max(0, t.Age), 2*keptTold.Milliseconds())
		if t.Node == self || t.Node != from && t.At <= f.by[t.Node].At {
			continue
		}
		t.heard, t.below = now.Add(-time.Duration(t.Age)*time.Millisecond), below
		f.by[t.Node] = t
	}
	maps.DeleteFunc(f.by, func(_ crm.NodeID, t pulse) bool { return now.Sub(t.heard) > keptTold })
}

// known returns what others have said, by node; below: only those that this node serves.
func (f *fleet) known(now time.Time, below bool) []pulse {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []pulse
	for _, id := range slices.Sorted(maps.Keys(f.by)) {
		if t := f.by[id]; t.below || !below {
			t.Age = max(0, now.Sub(t.heard)).Milliseconds()
			out = append(out, t)
		}
	}
	return out
}

// pause is the time until this node speaks again, after the one before. Those of masters are all alike;
// a branch speaks soon after something has changed on its line, and then less and less.
func (f *fleet) pause(branch bool, before time.Duration) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	least := tellEvery + time.Duration(len(f.by))*tellMore
	if !branch {
		return least
	}
	return max(least, min(2*before, tellRarely))
}

// silence is how long a node may say nothing before people are told so.
func (f *fleet) silence(branch bool) time.Duration {
	if branch {
		return 3 * tellRarely
	}
	return 3 * f.pause(false, 0)
}
