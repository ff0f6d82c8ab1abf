package probe

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// The roles that requests are counted for.
const (
	roleApplication = "application"
	rolePlatform    = "platform"
)

// A Request describes one client request, for counting demand.
type Request struct {
	Site     string // site or city that the client claims; not validated
	Address  string // IP address
	Platform bool   // counts toward the platform role instead of application
	Edit     bool
}

// A requestCount is the number of requests from one location.
type requestCount struct {
	Location    string `json:"location,omitempty"` // "" means the node's own location
	Application uint64 `json:"application,omitempty"`
	Platform    uint64 `json:"platform,omitempty"`
	Edits       uint64 `json:"edits,omitempty"`
}

// A countsByLocation holds request counts for at most maxLocations locations. Requests from any further
// location are counted for the node's own location.
type countsByLocation map[string]requestCount

func (counts countsByLocation) add(c requestCount) {
	if _, ok := counts[c.Location]; !ok && len(counts) >= maxLocations-1 {
		c.Location = ""
	}
	sum := counts[c.Location]
	counts[c.Location] = requestCount{c.Location, sum.Application + c.Application, sum.Platform + c.Platform, sum.Edits + c.Edits}
}

// A dayBucket holds 24 hours of request counts.
type dayBucket struct {
	Since  time.Time        `json:"since"`
	Counts countsByLocation `json:"counts"`
}

// A demandCounter counts the requests of the last week. It has its own lock, because every request takes
// it.
type demandCounter struct {
	networks []network

	mu            sync.Mutex  // protects what follows
	days          []dayBucket // the oldest first
	rate          float64     // requests per second as of rateUpdatedAt
	rateUpdatedAt time.Time
}

// CountRequest counts a request. It is attributed to the location that the client names, otherwise to that
// of its network, otherwise to this node's.
func (p *Prober) CountRequest(req Request) {
	c := requestCount{Location: p.demand.locate(req.Site, req.Address)}
	if req.Platform {
		c.Platform = 1
		p.metrics.platform.Inc()
	} else {
		c.Application = 1
		p.metrics.application.Inc()
	}
	if req.Edit {
		c.Edits = 1
	}
	p.demand.add(c, p.cfg.Now())
}

func (c *demandCounter) locate(site, address string) string {
	if wan.ValidLocation(site) {
		return site
	}
	if len(c.networks) == 0 {
		return ""
	}
	ip, _ := netip.ParseAddr(address) // an invalid address matches no network
	for _, n := range c.networks {
		if n.Contains(ip.Unmap()) {
			return n.location
		}
	}
	return ""
}

func (c *demandCounter) add(entry requestCount, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.days) == 0 || now.Sub(c.days[len(c.days)-1].Since).Abs() >= day {
		c.expire(now)
		c.days = append(c.days, dayBucket{now.UTC(), countsByLocation{}})
	}
	c.days[len(c.days)-1].Counts.add(entry)
	c.rate, c.rateUpdatedAt = c.decayedRate(now)+1/rateTimeConstant.Seconds(), now
}

// expire drops the buckets that ended more than a week ago. c.mu must be held.
func (c *demandCounter) expire(now time.Time) {
	c.days = slices.DeleteFunc(c.days, func(b dayBucket) bool { return now.Sub(b.Since).Abs() >= retention+day })
}

func (c *demandCounter) buckets(now time.Time) (out []dayBucket) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire(now)
	for _, b := range c.days {
		out = append(out, dayBucket{b.Since, maps.Clone(b.Counts)})
	}
	return out
}

func (c *demandCounter) total(now time.Time) (since time.Time, counts []requestCount) {
	sum := countsByLocation{}
	for _, b := range slices.Backward(c.buckets(now)) {
		since = b.Since
		for _, entry := range b.Counts {
			sum.add(entry)
		}
	}
	return since, slices.SortedFunc(maps.Values(sum), func(req, b requestCount) int { return cmp.Compare(req.Location, b.Location) })
}

// Demand returns the request rates of all nodes over the last week, by client location. All counts are
// divided by the same window, at least a minute, so that clients that moved between nodes do not count
// twice.
func (p *Prober) Demand() []wan.Demand {
	reports, resolver := p.reports(), p.resolver()
	window := time.Minute
	for _, r := range reports {
		if len(r.Counts) > 0 {
			window = min(retention+day, max(window, r.At.Sub(r.Since)))
		}
	}
	seconds := window.Round(time.Second).Seconds()
	byLocation := map[string]wan.Demand{}
	for _, r := range reports {
		for _, c := range r.Counts {
			at := resolver.Locate(cmp.Or(c.Location, p.peer(r.Node).Location))
			d := byLocation[at]
			requests := map[string]float64{
				roleApplication: d.Requests[roleApplication] + float64(c.Application)/seconds,
				rolePlatform:    d.Requests[rolePlatform] + float64(c.Platform)/seconds,
			}
			edits := d.Edits + float64(c.Edits)/seconds
			byLocation[at] = wan.Demand{Location: at, Seconds: seconds, Edits: edits, Requests: requests}
		}
	}
	return slices.SortedFunc(maps.Values(byLocation), func(req, b wan.Demand) int { return cmp.Compare(req.Location, b.Location) })
}

// rateTimeConstant is the time constant of [Prober.RequestRate].
const rateTimeConstant = 30 * time.Second

// RequestRate returns this node's requests per second, as an exponential moving average with a time
// constant of 30 s.
func (p *Prober) RequestRate() float64 {
	p.demand.mu.Lock()
	defer p.demand.mu.Unlock()
	return math.Round(100*p.demand.decayedRate(p.cfg.Now())) / 100
}

// decayedRate returns the request rate, decayed to now. c.mu must be held.
func (c *demandCounter) decayedRate(now time.Time) float64 {
	return c.rate * math.Exp(-max(0, now.Sub(c.rateUpdatedAt).Seconds())/rateTimeConstant.Seconds())
}
