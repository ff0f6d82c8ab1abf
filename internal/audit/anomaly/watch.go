package anomaly

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Verdict is what is to become of an answer.
type Verdict uint8

// The verdicts. Each is graver than those before it.
const (
	Nothing Verdict = iota
	Alert           // it leaves, and others are told
	StepUp          // it does not leave before the actor has proved who he is
	Block           // it does not leave
)

var verdicts = []string{"nothing", "alert", "step_up", "block"}

// String returns the verdict's name in metrics.
func (v Verdict) String() string { return verdicts[v] }

// A Look is one answer that is about to leave.
type Look struct {
	Actor   string
	At      time.Time
	Addr    string    // of who asks; "": unknown
	Proved  time.Time // when the actor last proved who he is; zero: he has not
	Export  bool      // the records leave in a file
	Records []crm.RecordID
}

// A Finding is what is to become of a Look, and why.
type Finding struct {
	Verdict
	New     bool   // nobody was told of one so grave about this actor in this hour
	Message string // a sentence for who looks into it; "" if it is not New
	Until   time.Time
}

// maxActors bounds of how many actors a Watch knows what they have seen.
const maxActors = 10_000

// A Watch counts what actors see at one node.
type Watch struct {
	policy Policy

	mu     sync.Mutex // protects the rest; held for less than a microsecond a list
	actors map[string]*actor
}

// New returns a Watch that has seen nothing yet.
func New(p Policy) *Watch { return &Watch{policy: p, actors: map[string]*actor{}} }

// An actor is what somebody has seen in this hour, and how much in those before.
type actor struct {
	hour   int64
	shown  tally
	taken  tally // in exports
	past   []past
	nets   []netip.Prefix
	strays bool // he works at an hour or from a network from which he never has
}

// A tally is what an actor has seen by one way.
type tally struct {
	set
	unusual int // 0: nothing is
	told    Verdict
	asked   time.Time // when he first had to prove who he is
	lifted  int       // records that an administrator has let him see beside
}

// See counts a look and says what is to become of it. What does not leave counts as well, until
// nothing leaves any more.
func (w *Watch) See(l Look) Finding {
	quota := w.policy.quota(l.Actor, l.Export)
	if quota == 0 || len(l.Records) == 0 {
		return Finding{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	a := w.at(l.Actor, l.At)
	a.meet(l.Addr)
	t := a.count(l, quota)
	f := Finding{Verdict: t.judge(l, quota, a.strays), Until: time.Unix((a.hour+1)*3600, 0).UTC()}
	if f.Verdict > t.told {
		t.told, f.New = f.Verdict, true
		f.Message = t.describe(l, quota, a.strays)
	}
	return f
}

// Lift lets an actor see as much again in this hour as he already has. It reports whether he was
// held up.
func (w *Watch) Lift(who string, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	a, held := w.at(who, now), false
	for _, t := range []*tally{&a.shown, &a.taken} {
		if t.told >= StepUp {
			t.lifted, t.told, t.asked, held = t.n, Nothing, time.Time{}, true
		}
	}
	return held
}

// A Standing is how much an actor has seen in this hour.
type Standing struct {
	Actor    string
	Shown    int
	Exported int
	Usual    int // above which it is unusual for him; 0: too little is known
	Verdict  Verdict
}

// Standings returns who has seen something in this hour, who has seen most first.
func (w *Watch) Standings(now time.Time) []Standing {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []Standing
	for name, a := range w.actors {
		if a.hour == now.Unix()/3600 && a.shown.n+a.taken.n > 0 {
			out = append(out, Standing{Actor: name, Shown: a.shown.n, Exported: a.taken.n, Usual: a.shown.unusual, Verdict: max(a.shown.told, a.taken.told)})
		}
	}
	slices.SortFunc(out, func(a, b Standing) int {
		return cmp.Or(cmp.Compare(b.Verdict, a.Verdict), cmp.Compare(b.Shown+b.Exported, a.Shown+a.Exported), cmp.Compare(a.Actor, b.Actor))
	})
	return out
}

// at returns the actor in the hour of that time.
func (w *Watch) at(name string, now time.Time) *actor {
	hour := now.Unix() / 3600
	a := w.actors[name]
	if a == nil {
		if len(w.actors) >= maxActors {
			w.dropOldest()
		}
		a = &actor{hour: hour}
		w.actors[name] = a
	}
	if hour > a.hour { // a clock that goes back begins no new hour
		a.begin(hour, w.policy.quota(name, false))
	}
	return a
}

func (w *Watch) dropOldest() {
	oldest := ""
	for name, a := range w.actors {
		if oldest == "" || a.hour < w.actors[oldest].hour {
			oldest = name
		}
	}
	delete(w.actors, oldest)
}

func (a *actor) begin(hour int64, quota int) {
	if a.shown.n > 0 {
		a.past = append(a.past, past{a.hour, a.shown.n})
	}
	a.past = slices.DeleteFunc(a.past, func(h past) bool { return h.hour < hour-keptHours })
	a.hour, a.shown, a.taken = hour, tally{unusual: unusual(a.past, quota)}, tally{}
	a.strays = strange(a.past, hour)
}

// meet notes from which network the actor asks.
func (a *actor) meet(addr string) {
	if end, err := netip.ParseAddrPort(addr); err == nil {
		addr = end.Addr().Unmap().String()
	}
	ip, err := netip.ParseAddr(addr)
	if err != nil || slices.ContainsFunc(a.nets, func(n netip.Prefix) bool { return n.Contains(ip) }) {
		return
	}
	bits := 24
	if ip.Is6() {
		bits = 48
	}
	a.strays = a.strays || len(a.nets) > 0 && len(a.past) >= enough
	a.nets = append(a.nets, netip.PrefixFrom(ip, bits).Masked())
	a.nets = a.nets[max(0, len(a.nets)-maxNets):]
}

// count adds the records to what the actor has seen, as long as he may see more.
func (a *actor) count(l Look, quota int) *tally {
	t := &a.shown
	if l.Export {
		t = &a.taken
	}
	for _, id := range l.Records {
		if t.n-t.lifted > 2*quota {
			break
		}
		t.add(id)
	}
	return t
}

func (t *tally) judge(l Look, quota int, strays bool) Verdict {
	n := t.n - t.lifted
	switch {
	case n > 2*quota:
		return Block
	case n > quota+quota/2:
		if t.asked.IsZero() {
			t.asked = l.At
		}
		if l.Proved.Before(t.asked) {
			return StepUp
		}
		return Alert
	case n > quota, strays && n > quota/2, t.unusual > 0 && n > t.unusual:
		return Alert
	}
	return Nothing
}

func (t *tally) describe(l Look, quota int, strays bool) string {
	how := "has seen"
	if l.Export {
		how = "has carried off"
	}
	text := fmt.Sprintf("%s %s %d different records in this hour; the quota is %d", l.Actor, how, t.n, quota)
	if t.unusual > 0 && t.n > t.unusual {
		text += fmt.Sprintf(", and more than %d is unusual for this person", t.unusual)
	}
	if strays {
		text += ". It is at a time or from a network that is new for this person"
	}
	return text
}

// Recall adds what another Watch has seen, which was told of the time before a restart.
func (w *Watch) Recall(before *Watch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, old := range before.actors {
		now := w.actors[name]
		switch {
		case now == nil:
			w.actors[name] = old
			continue
		case old.hour == now.hour:
			now.shown.join(&old.shown)
			now.taken.join(&old.taken)
		case old.shown.n > 0:
			old.past = append(old.past, past{old.hour, old.shown.n})
		}
		now.past = old.past
		now.shown.unusual = unusual(now.past, w.policy.quota(name, false))
	}
}

// join adds what was seen of old.
func (t *tally) join(old *tally) {
	for _, key := range old.slots {
		if key != 0 {
			t.addKey(key)
		}
	}
	t.told = max(t.told, old.told)
}

// Seen returns, by actor, the beginning of the last hour in which somebody has seen something, of the last 28 days.
func (w *Watch) Seen() map[string]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]time.Time{}
	for name, a := range w.actors {
		hour := a.hour
		if a.shown.n == 0 && len(a.past) > 0 {
			hour = a.past[len(a.past)-1].hour
		}
		out[name] = time.Unix(hour*3600, 0).UTC()
	}
	return out
}
