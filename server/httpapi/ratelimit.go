package httpapi

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/meter"
)

// Request costs for rate limiting, in records scanned.
const (
	costRequest       = 20
	costEdit          = 200    // an edit is fsynced, sent to the masters and applied there
	costPasswordHash  = 20_000 // added for a request that hashes a password
	reportCostDivisor = 20     // a report is charged the number of records that it scans, divided by this
)

// burstWindow is the longest period over which a client can accumulate unused budget.
const burstWindow = time.Minute

// A rateLimiter keeps one user, service account or address from monopolizing the node. The cost of a
// request is known only after it is served, so a client that exceeds its budget must wait before the next
// request. An actor has one budget for reads and one for edits, so reading never prevents saving.
type rateLimiter struct {
	reads, edits auth.Throttle
	anonymous    auth.Throttle // separate, so that many addresses cannot use up the token buckets and force users to share one
	rejections   *prometheus.CounterVec
}

// newRateLimiter returns a limiter that allows each client perSecond scanned records per second. Zero
// means no limit.
func newRateLimiter(perSecond int, reg prometheus.Registerer) (*rateLimiter, error) {
	rejections := meter.Counters("rate_limited_total", "Requests rejected by a rate limit or a concurrency limit.", "client")
	l := &rateLimiter{rejections: meter.InitSeries(rejections, "actor", "anonymous")}
	if perSecond > 0 {
		for _, t := range []*auth.Throttle{&l.reads, &l.edits, &l.anonymous} {
			t.Burst, t.Every = perSecond*int(burstWindow/time.Second), time.Second/time.Duration(perSecond)
		}
	}
	return l, reg.Register(l.rejections)
}

// admit rejects the request if its client is over the limit, and otherwise charges the client for it. The
// client is the actor, or the address of an anonymous request. The node's operator has no limit.
func (l *rateLimiter) admit(x *exchange) error {
	actor := x.call.Actor
	if l.reads.Burst == 0 || actor != "" && !access.NeedsAuthorization(actor) {
		return nil
	}
	bucket, name, label := &l.reads, actor, "actor"
	if actor == "" {
		bucket, name, label = &l.anonymous, identity.Subnet(x.call.Address), "anonymous"
	} else if x.isEdit() {
		bucket = &l.edits
	}
	if wait := bucket.RetryAfter(name, x.server.now()); wait > 0 {
		l.rejections.WithLabelValues(label).Inc()
		x.call.SkipAudit() // a flood of rejected requests must not fill the audit log
		seconds := int(wait/time.Second) + 1
		x.Header().Set("Retry-After", strconv.Itoa(seconds))
		return &crm.Error{Code: api.CodeRateLimited, Message: fmt.Sprintf("rate limit exceeded; try again in %d seconds", seconds)}
	}
	x.call.OnCost = func(records int) { bucket.Spend(name, records, x.server.now()) }
	x.call.AddCost(x.route.fixedCost())
	return nil
}

// isEdit reports whether the request may change something. Its whole cost, including what it reads, then counts as an edit.
func (x *exchange) isEdit() bool {
	if x.route.isEdit != nil {
		return x.route.isEdit(x)
	}
	return !x.route.onlyReads()
}

// ServesReads reports whether the route of a request is used for reading. It does not examine the caller or the body.
func (s *Server) ServesReads(r *http.Request) bool {
	_, pattern := s.mux.Handler(r)
	return s.servesReads[pattern]
}

// onlyReads reports whether the route changes nothing. Previews and some searches are POST requests.
func (r *route) onlyReads() bool {
	return r.method == http.MethodGet || r.audit == app.AuditRead || r.audit == app.AuditExport
}

// fixedCost returns the cost of a request to the route, not counting the records that it scans.
func (r *route) fixedCost() int {
	cost := costRequest
	if r.method != http.MethodGet && r.allow != anyone {
		cost = costEdit
	}
	if r.has(hashesPassword) {
		cost += costPasswordHash
	}
	return cost
}
