package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// CodeLoad means that somebody has given the node more to do than his share.
const CodeLoad crm.Code = "too_much_load"

// What requests cost beside the records that they look at, in records.
const (
	costRequest = 20
	costEdit    = 200     // it is synced to a disk, sent to the masters and decided there
	costOp      = 50      // of an edit
	costCarried = 5       // a record in a file
	costSecond  = 100_000 // of a read that failed, or that nobody waited for
	costHash    = 20_000  // of a password
	reported    = 20      // records that a report looks at in the time of one
)

// loadBurst is for how long somebody may have saved what he did not use.
const loadBurst = time.Minute

// hashing are the paths that hash a password.
var hashing = map[string]bool{"/api/v1/credentials": true, "/api/v1/session/confirm": true, "/api/v1/user/{id}/password": true}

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

// A payer is who a request is counted for. The zero value pays nothing.
type payer struct {
	from *auth.Throttle
	name string
	who  string // label of the metric
}

// payer returns who pays for a request: the actor, or the address of a stranger. The operator of a
// node has its machine, so nobody counts what he does.
func (l *loads) payer(actor, address string) payer {
	switch {
	case l.actors.Burst == 0 || actor != "" && !access.Asks(actor):
		return payer{}
	case actor == "":
		return payer{&l.strangers, identity.Block(address), "stranger"}
	}
	return payer{&l.actors, actor, "actor"}
}

// charge has the payer pay for the request from now on, unless he still has to wait.
func (w *recorder) charge(l *loads, p payer, now time.Time) error {
	if p.from == nil {
		return nil
	}
	wait := p.from.Wait(p.name, now)
	if wait == 0 {
		w.payer = p
		return nil
	}
	l.refused.WithLabelValues(p.who).Inc()
	w.look = look{} // nothing is shown, and a flood is not to fill the log
	seconds := int(wait/time.Second) + 1
	w.Header().Set("Retry-After", strconv.Itoa(seconds))
	return &crm.Error{Code: CodeLoad, Message: fmt.Sprintf("you have given this node so much to do that others would have to wait: go on in %d seconds", seconds)}
}

// cost counts what a request has cost, in records.
func (s *Server) cost(w http.ResponseWriter, records int) {
	if p := w.(*recorder).payer; p.from != nil {
		p.from.Spend(p.name, records, s.now())
	}
}

// costOf returns what each request of a route costs.
func costOf(rt route) int {
	cost := costRequest
	if rt.method != "GET" && !rt.open {
		cost = costEdit
	}
	if hashing[rt.path] {
		cost += costHash
	}
	return cost
}
