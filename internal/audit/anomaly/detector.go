package anomaly

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/internal/audit"
)

// An Action is what to do with a response.
type Action uint8

// Actions, in increasing order of severity.
const (
	Allow  Action = iota
	Alert         // send the response and raise an alert
	StepUp        // deny the response until the actor re-authenticates
	Block         // deny the response
)

var actionNames = []string{"none", "alert", "step_up", "block"}

// String returns the action's metric label.
func (v Action) String() string { return actionNames[v] }

// An Access describes a response that is about to be sent.
type Access struct {
	Actor           string
	At              time.Time
	Addr            string    // client address; "" if unknown
	AuthenticatedAt time.Time // when the actor last authenticated; zero if never
	Export          bool      // the records are being exported to a file
	Planned         bool      // the export has yet to start, so its records do not count if it is denied
	Admitted        bool      // the records are disclosed whatever the finding, so they always count
	Records         []audit.Record
}

// A Finding is the action to take for an Access, and the reason.
type Finding struct {
	Action
	New     bool   // the first finding of this severity for the actor in this hour
	Message string // explanation for the reviewer; "" unless New is set
	Until   time.Time

	// Restricts is set if the access has begun a challenge or a block. The records of a denied response are not in the
	// audit log, so the caller must store the finding for [Detector.Restrict].
	Restricts bool
}

// maxActors limits how many actors a Detector tracks.
const maxActors = 10_000

// A Detector counts the records that actors read on one node.
type Detector struct {
	policy  Policy
	restore func() // see Resume

	mu     sync.Mutex // protects the fields below; held for under a microsecond per list response
	actors map[string]*actor
}

// New returns an empty Detector.
func New(p Policy) *Detector { return Resume(p, func(*Detector) {}) }

// Resume returns a Detector with the state that replay loads into its argument. replay runs once, when the Detector is
// first needed, and other callers wait for it. Restrictions therefore survive a restart without delaying it.
func Resume(p Policy, replay func(*Detector)) *Detector {
	d := &Detector{policy: p, actors: map[string]*actor{}}
	d.restore = sync.OnceFunc(func() { replay(&Detector{policy: p, actors: d.actors, restore: func() {}}) })
	return d
}

func (d *Detector) lock() {
	d.restore()
	d.mu.Lock()
}

// An actor holds one actor's reads in the current hour and their counts for earlier hours.
type actor struct {
	hour                 int64
	viewed               tally
	exported             tally // counted separately from viewed, against the export quota
	history              []hourCount
	knownNetworks        []netip.Prefix
	unusualTimeOrNetwork bool // active at a time of day or from a network that is new for this actor
}

// A tally counts an actor's views or exports in one hour.
type tally struct {
	recordSet
	restriction
	threshold int // anomaly threshold; 0 if there is none
	exempt    int // the record count when an administrator last unblocked the actor; subtracted before comparing with the quota
}

// A restriction is what the findings of one hour have imposed. Unblock clears it.
type restriction struct {
	reportedAction Action
	challengedAt   time.Time // when re-authentication was first required
	blocked        bool
}

func (r *restriction) impose(access Access, action Action) {
	r.reportedAction = max(r.reportedAction, action)
	r.blocked = r.blocked || action == Block && !access.Planned
	if action == StepUp && r.challengedAt.IsZero() {
		r.challengedAt = access.At
	}
}

func (a *actor) tallyOf(access Access) *tally {
	if access.Export {
		return &a.exported
	}
	return &a.viewed
}

// Observe counts an access and returns the action to take. A response that is denied with StepUp discloses
// nothing, and is not counted. A response that causes a block is counted, so that the block lasts. Later ones are not.
func (d *Detector) Observe(access Access) Finding {
	quota := d.policy.quota(access.Actor, access.Export)
	if quota == 0 || len(access.Records) == 0 {
		return Finding{}
	}
	d.lock()
	defer d.mu.Unlock()
	a := d.actorAt(access.Actor, access.At)
	a.recordNetwork(access.Addr)
	t := a.tallyOf(access)
	earlier := t.restriction
	var before recordSet
	if t.blocked || t.awaitsStepUp(access) || t.n-t.exempt+len(access.Records) > stepUpLimit(quota) { // it may be denied
		before = recordSet{slices.Clone(t.slots), t.n}
	}
	t.count(access, quota)
	f := Finding{Action: t.evaluate(access, quota, a.unusualTimeOrNetwork), Until: time.Unix((a.hour+1)*3600, 0).UTC()}
	t.impose(access, f.Action)
	f.Restricts = f.Action >= StepUp && t.restriction != earlier
	if f.New = f.Action > earlier.reportedAction; f.New {
		f.Message = t.describe(access, quota, a.unusualTimeOrNetwork)
	}
	if f.Action == StepUp && !access.Admitted || f.Action == Block && access.Planned {
		t.recordSet = before
	}
	return f
}

// Restrict replays a finding that had Restricts set. The access needs no records.
func (d *Detector) Restrict(access Access, action Action) {
	d.lock()
	defer d.mu.Unlock()
	d.actorAt(access.Actor, access.At).tallyOf(access).impose(access, action)
}

// ExportLimit returns the number of records above which the actor's exports are blocked in this hour, or 0 if they never
// are, and how many of those are left.
func (d *Detector) ExportLimit(name string, now time.Time) (limit, left int) {
	quota := d.policy.quota(name, true)
	if quota == 0 {
		return 0, 0
	}
	d.lock()
	defer d.mu.Unlock()
	t := &d.actorAt(name, now).exported
	if limit = 2*quota + t.exempt; t.blocked {
		return limit, 0
	}
	return limit, max(limit-t.n, 0)
}

// Unblock gives an actor who is blocked or required to re-authenticate a full quota again for the current
// hour. It reports whether the actor was in one of those states.
func (d *Detector) Unblock(name string, now time.Time) bool {
	d.lock()
	defer d.mu.Unlock()
	a, restricted := d.actorAt(name, now), false
	for _, t := range []*tally{&a.viewed, &a.exported} {
		if t.reportedAction >= StepUp {
			t.exempt, t.restriction, restricted = t.n, restriction{}, true
		}
	}
	return restricted
}

// A Usage is an actor's read volume in the current hour.
type Usage struct {
	Actor            string
	Viewed           int
	Exported         int
	AnomalyThreshold int // hourly view count above which this actor is anomalous; 0 if the history is too short
	Action           Action
}

// Usages returns the actors who have read records in the current hour, sorted by severity and then by
// volume, highest first.
func (d *Detector) Usages(now time.Time) []Usage {
	d.lock()
	defer d.mu.Unlock()
	var out []Usage
	for name, a := range d.actors {
		if a.hour == now.Unix()/3600 && (a.viewed.n+a.exported.n > 0 || max(a.viewed.reportedAction, a.exported.reportedAction) != Allow) {
			out = append(out, Usage{
				Actor:            name,
				Viewed:           a.viewed.n,
				Exported:         a.exported.n,
				AnomalyThreshold: a.viewed.threshold,
				Action:           max(a.viewed.reportedAction, a.exported.reportedAction),
			})
		}
	}
	slices.SortFunc(out, func(a, b Usage) int {
		return cmp.Or(cmp.Compare(b.Action, a.Action), cmp.Compare(b.Viewed+b.Exported, a.Viewed+a.Exported), cmp.Compare(a.Actor, b.Actor))
	})
	return out
}

// actorAt returns the actor's state, advanced to the hour that contains now.
func (d *Detector) actorAt(name string, now time.Time) *actor {
	hour := now.Unix() / 3600
	a := d.actors[name]
	if a == nil {
		if len(d.actors) >= maxActors {
			d.evictLongestIdle()
		}
		a = &actor{hour: hour}
		d.actors[name] = a
	}
	if hour > a.hour { // a clock that moves backward does not start a new hour
		a.startHour(hour, d.policy.quota(name, false))
	}
	return a
}

func (d *Detector) evictLongestIdle() {
	oldest := ""
	for name, a := range d.actors {
		if oldest == "" || a.hour < d.actors[oldest].hour {
			oldest = name
		}
	}
	delete(d.actors, oldest)
}

func (a *actor) startHour(hour int64, quota int) {
	if a.viewed.n > 0 {
		a.history = append(a.history, hourCount{a.hour, a.viewed.n})
	}
	a.history = slices.DeleteFunc(a.history, func(h hourCount) bool { return h.hour < hour-historyHours })
	a.hour, a.viewed, a.exported = hour, tally{threshold: anomalyThreshold(a.history, quota)}, tally{}
	a.unusualTimeOrNetwork = isUnusualHour(a.history, hour)
}

// recordNetwork records the network that the actor's request came from.
func (a *actor) recordNetwork(addr string) {
	if addrPort, err := netip.ParseAddrPort(addr); err == nil {
		addr = addrPort.Addr().Unmap().String()
	}
	ip, err := netip.ParseAddr(addr)
	if err != nil || slices.ContainsFunc(a.knownNetworks, func(n netip.Prefix) bool { return n.Contains(ip) }) {
		return
	}
	bits := 24
	if ip.Is6() {
		bits = 48
	}
	a.unusualTimeOrNetwork = a.unusualTimeOrNetwork || len(a.knownNetworks) > 0 && len(a.history) >= minActiveHours
	a.knownNetworks = append(a.knownNetworks, netip.PrefixFrom(ip, bits).Masked())
	a.knownNetworks = a.knownNetworks[max(0, len(a.knownNetworks)-maxKnownNetworks):]
}

// count adds the records to the actor's tally, stopping once the actor is blocked.
func (t *tally) count(access Access, quota int) {
	for _, r := range access.Records {
		if t.n-t.exempt > 2*quota {
			break
		}
		t.add(r)
	}
}

// stepUpLimit returns the number of records above which the actor must re-authenticate.
func stepUpLimit(quota int) int { return quota + quota/2 }

// awaitsStepUp reports whether an unanswered challenge denies the access. It denies every view, whereas a smaller
// export may follow a refused one.
func (t *tally) awaitsStepUp(access Access) bool {
	return !access.Export && access.AuthenticatedAt.Before(t.challengedAt)
}

func (t *tally) evaluate(access Access, quota int, unusualTimeOrNetwork bool) Action {
	n := t.n - t.exempt
	switch {
	case t.blocked, n > 2*quota:
		return Block
	case n > stepUpLimit(quota), t.awaitsStepUp(access):
		if t.challengedAt.IsZero() {
			t.challengedAt = access.At
		}
		if access.AuthenticatedAt.Before(t.challengedAt) {
			return StepUp
		}
		return Alert
	case n > quota, unusualTimeOrNetwork && n > quota/unfamiliarDivisor, t.threshold > 0 && n > t.threshold:
		return Alert
	}
	return Allow
}

func (t *tally) describe(access Access, quota int, unusualTimeOrNetwork bool) string {
	verb := "viewed"
	if access.Export {
		verb = "exported"
	}
	if access.Planned && t.reportedAction >= StepUp {
		verb = "tried to export"
	}
	text := fmt.Sprintf("%s %s %d distinct records this hour; the quota is %d", access.Actor, verb, t.n, quota)
	if t.threshold > 0 && t.n > t.threshold {
		text += fmt.Sprintf(", and more than %d is unusual for this user", t.threshold)
	}
	if unusualTimeOrNetwork {
		text += ". The time of day or the network is new for this user"
	}
	return text
}

// AddHistory adds the baselines of another Detector, into which the hours before the first of d were replayed.
func (d *Detector) AddHistory(earlier *Detector) {
	d.lock()
	defer d.mu.Unlock()
	for name, old := range earlier.actors {
		now := d.actors[name]
		if now == nil {
			d.actors[name] = old
			continue
		}
		if old.viewed.n > 0 {
			old.history = append(old.history, hourCount{old.hour, old.viewed.n})
		}
		now.history = append(old.history, now.history...)
		now.viewed.threshold = anomalyThreshold(now.history, d.policy.quota(name, false))
	}
}

// LastActive returns, for each actor, the start of the last hour with any reads in the past 28 days.
func (d *Detector) LastActive() map[string]time.Time {
	d.lock()
	defer d.mu.Unlock()
	out := map[string]time.Time{}
	for name, a := range d.actors {
		hour := a.hour
		if a.viewed.n == 0 && len(a.history) > 0 {
			hour = a.history[len(a.history)-1].hour
		}
		out[name] = time.Unix(hour*3600, 0).UTC()
	}
	return out
}
