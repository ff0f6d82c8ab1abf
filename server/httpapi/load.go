package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Request costs for rate limiting, in records scanned.
const (
	costRequest = 20
	costEdit    = 200    // an edit is fsynced, sent to the masters and applied there
	costHash    = 20_000 // hashing a password
	reported    = 20     // a report scans this many records for the cost of one
)

// burstWindow is how long a client can accumulate unused budget.
const loadBurst = time.Minute

// A rateLimiter keeps one user, service account or address from monopolizing the node. The cost of a
// request is known only after it is served, so a client that exceeds its budget must wait before the next
// request.
type loads struct {
	actors, strangers auth.Throttle // separate, so that a flood of addresses cannot force users to share buckets
	refused           *prometheus.CounterVec
}

// newRateLimiter returns a limiter that allows each client perSecond scanned records per second. Zero
// means no limit.
func newLoads(perSecond int, reg prometheus.Registerer) (*loads, error) {
	l := &loads{refused: meter.Known(meter.Counters("load_refused_total", "Requests rejected by the rate limiter.", "who"), "actor", "stranger")}
	if perSecond > 0 {
		l.actors.Burst, l.actors.Every = perSecond*int(loadBurst/time.Second), time.Second/time.Duration(perSecond)
		l.strangers.Burst, l.strangers.Every = l.actors.Burst, l.actors.Every
	}
	return l, reg.Register(l.refused)
}

// admit rejects the request if its client is over the limit, and otherwise charges the client for it. The
// client is the actor, or the address of an anonymous request. The node's operator has no limit.
func (l *loads) admit(x *exchange) error {
	actor := x.call.Actor
	if l.actors.Burst == 0 || actor != "" && !access.Asks(actor) {
		return nil
	}
	bucket, name, label := &l.actors, actor, "actor"
	if actor == "" {
		bucket, name, label = &l.strangers, identity.Block(x.call.Address), "stranger"
	}
	if wait := bucket.Wait(name, x.server.now()); wait > 0 {
		l.refused.WithLabelValues(label).Inc()
		x.call.Unlogged() // a flood must not fill the audit log
		seconds := int(wait/time.Second) + 1
		x.Header().Set("Retry-After", strconv.Itoa(seconds))
		return &crm.Error{Code: api.CodeLoad, Message: fmt.Sprintf("rate limit exceeded; try again in %d seconds", seconds)}
	}
	x.call.Charge = func(records int) { bucket.Spend(name, records, x.server.now()) }
	x.call.Cost(x.route.cost())
	return nil
}

// cost returns the fixed cost of a request to the route.
func (r *route) cost() int {
	cost := costRequest
	if r.method != http.MethodGet && r.allow != anyone {
		cost = costEdit
	}
	if r.has(hashes) {
		cost += costHash
	}
	return cost
}
