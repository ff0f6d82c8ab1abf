package probe

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

// The roles that requests are counted for.
const (
	application = "application"
	platform    = "platform"
)

// An Access is one request of a client.
type Access struct {
	Site    string // or city where the client says it is; may be anything
	Address string // IP address
	Program bool   // it is for the role platform, not for application
	Edit    bool
}

// A count is how many requests have come from a location.
type count struct {
	Location    string `json:"location,omitempty"` // "": that of the node
	Application uint64 `json:"application,omitempty"`
	Platform    uint64 `json:"platform,omitempty"`
	Edits       uint64 `json:"edits,omitempty"`
}

// A tally has counts by location, of at most maxLocations. Those of further ones are the node's own.
type tally map[string]count

func (t tally) add(c count) {
	if _, ok := t[c.Location]; !ok && len(t) >= maxLocations-1 {
		c.Location = ""
	}
	sum := t[c.Location]
	t[c.Location] = count{c.Location, sum.Application + c.Application, sum.Platform + c.Platform, sum.Edits + c.Edits}
}

// A bucket has the requests of 24 hours.
type bucket struct {
	Since  time.Time `json:"since"`
	Counts tally     `json:"counts"`
}

// A counter counts the requests of the last week. It has a lock of its own, because every request takes it.
type counter struct {
	networks []network

	mu   sync.Mutex // protects what follows
	days []bucket   // the oldest first
	rate float64    // a second, as of last
	last time.Time
}

// Count counts a request: for the location that the client names, else for that of its network, else for the node's.
func (p *Prober) Count(a Access) {
	c := count{Location: p.demand.locate(a.Site, a.Address)}
	if a.Program {
		c.Platform = 1
		p.metrics.platform.Inc()
	} else {
		c.Application = 1
		p.metrics.application.Inc()
	}
	if a.Edit {
		c.Edits = 1
	}
	p.demand.add(c, p.cfg.Now())
}

func (c *counter) locate(site, address string) string {
	if wan.ValidLocation(site) {
		return site
	}
	if len(c.networks) == 0 {
		return ""
	}
	ip, _ := netip.ParseAddr(address) // one that is none is in no network
	for _, n := range c.networks {
		if n.Contains(ip.Unmap()) {
			return n.location
		}
	}
	return ""
}

func (c *counter) add(one count, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.days) == 0 || now.Sub(c.days[len(c.days)-1].Since).Abs() >= day {
		c.expire(now)
		c.days = append(c.days, bucket{now.UTC(), tally{}})
	}
	c.days[len(c.days)-1].Counts.add(one)
	c.rate, c.last = c.decayed(now)+1/recently.Seconds(), now
}

// expire drops the buckets of which no part is within the week; c.mu is held.
func (c *counter) expire(now time.Time) {
	c.days = slices.DeleteFunc(c.days, func(b bucket) bool { return now.Sub(b.Since).Abs() >= kept+day })
}

func (c *counter) buckets(now time.Time) (out []bucket) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire(now)
	for _, b := range c.days {
		out = append(out, bucket{b.Since, maps.Clone(b.Counts)})
	}
	return out
}

func (c *counter) total(now time.Time) (since time.Time, counts []count) {
	sum := tally{}
	for _, b := range slices.Backward(c.buckets(now)) {
		since = b.Since
		for _, one := range b.Counts {
			sum.add(one)
		}
	}
	return since, slices.SortedFunc(maps.Values(sum), func(a, b count) int { return cmp.Compare(a.Location, b.Location) })
}

// Demand returns what clients have asked of all nodes in the last week, by location. All counts are spread over the
// same time, a minute at least, so that clients who have moved from one node to another do not count twice.
func (p *Prober) Demand() []wan.Demand {
	reports, names := p.reports(), p.gazetteer()
	window := time.Minute
	for _, r := range reports {
		if len(r.Counts) > 0 {
			window = min(kept+day, max(window, r.At.Sub(r.Since)))
		}
	}
	seconds := window.Round(time.Second).Seconds()
	by := map[string]wan.Demand{}
	for _, r := range reports {
		for _, c := range r.Counts {
			at := names.Locate(cmp.Or(c.Location, p.peer(r.Node).Location))
			d := by[at]
			by[at] = wan.Demand{Location: at, Seconds: seconds, Edits: d.Edits + float64(c.Edits)/seconds, Requests: map[string]float64{
				application: d.Requests[application] + float64(c.Application)/seconds, platform: d.Requests[platform] + float64(c.Platform)/seconds}}
		}
	}
	return slices.SortedFunc(maps.Values(by), func(a, b wan.Demand) int { return cmp.Compare(a.Location, b.Location) })
}

// recently is the time constant of [Prober.RequestRate].
const recently = 30 * time.Second

// RequestRate returns this node's requests a second, as an average that decays with a time constant of 30 s.
func (p *Prober) RequestRate() float64 {
	p.demand.mu.Lock()
	defer p.demand.mu.Unlock()
	return math.Round(100*p.demand.decayed(p.cfg.Now())) / 100
}

// decayed returns what is left of the rate; c.mu is held.
func (c *counter) decayed(now time.Time) float64 {
	return c.rate * math.Exp(-max(0, now.Sub(c.last).Seconds())/recently.Seconds())
}
