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

// Costs of requests, in records examined.
const (
	costRequest = 20
	costEdit    = 200    // it is synced to disk, sent to the masters and decided there
	costHash    = 20_000 // of a password
	reported    = 20     // records that a report examines in the time of one
)

// loadBurst is for how long somebody may have saved what he did not use.
const loadBurst = time.Minute

// loads keep one user, connector or address from taking the whole node for himself. What a request
// costs is known when it is answered, so who has used more than his share waits before the next one.
type loads struct {
	actors, strangers auth.Throttle // apart, so that no flood of addresses makes users share
	refused           *prometheus.CounterVec
}

// newLoads lets each have so many records a second; 0: as many as he likes.
func newLoads(perSecond int, reg prometheus.Registerer) (*loads, error) {
	l := &loads{refused: meter.Known(meter.Counters("load_refused_total", "Requests refused because who asked had given the node too much to do.", "who"), "actor", "stranger")}
	if perSecond > 0 {
		l.actors.Burst, l.actors.Every = perSecond*int(loadBurst/time.Second), time.Second/time.Duration(perSecond)
		l.strangers.Burst, l.strangers.Every = l.actors.Burst, l.actors.Every
	}
	return l, reg.Register(l.refused)
}

// admit refuses a request whose sender has to wait, and otherwise charges the sender for it. The
// sender is the actor, or else the address. The node's operator has no limit.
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
		return &crm.Error{Code: api.CodeLoad, Message: fmt.Sprintf("you have given this node so much to do that others would have to wait: go on in %d seconds", seconds)}
	}
	x.call.Charge = func(records int) { bucket.Spend(name, records, x.server.now()) }
	x.call.Cost(x.route.cost())
	return nil
}

// cost returns what each request of a route costs.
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
