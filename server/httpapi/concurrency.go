package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// queueTimeout is how long a request waits for a free slot under a concurrency limit. It must leave time to
// serve the request within readTimeout.
const queueTimeout = 20 * time.Second

// A concurrencyLimit limits the number of concurrent requests of one kind. The rate limiter cannot do that,
// because it learns the cost of a request only afterward.
type concurrencyLimit struct {
	concurrency.Limiter
	requests string // the kind of request, for the error message
	perNode  bool   // all callers share the limit
}

// concurrencyLimits holds the limits of a server. They are listed in docs/reference/limits.md.
type concurrencyLimits struct {
	streams, parses, nodeParses, exports, reports, transfers, queries *concurrencyLimit

	largeEdits *concurrencyLimit // nil unless the node is hosted
}

// largeEditBytes is the body size above which an edit can contain many records.
const largeEditBytes = 2 << 10

func newConcurrencyLimits(hosted bool, quota api.OrgQuota) concurrencyLimits {
	limit := func(requests string, running, waiting int) *concurrencyLimit {
		return &concurrencyLimit{requests: requests, Limiter: concurrency.Limiter{Running: running, Waiting: waiting, Timeout: queueTimeout}}
	}
	l := concurrencyLimits{
		streams:    limit("event streams", 16, 0), // a stream does not end on its own, so waiting is pointless
		parses:     limit("requests that read an import file", 2, 16),
		nodeParses: limit("requests that read an import file", 4, 64),
		exports:    limit("exports", 4, 16),
		reports:    limit("reports", 4, 64),
		transfers:  limit("file transfers and other long requests", 8, 64),
		queries:    limit("lists and searches", 32, 512),
	}
	l.nodeParses.perNode = true
	if hosted { // leave processors for the other organizations
		l.largeEdits = limit("large edits", 32, 64) // the waiting ones hold their bodies in memory
		for _, costly := range []*concurrencyLimit{l.nodeParses, l.reports, l.queries, l.largeEdits} {
			costly.perNode, costly.Running = true, min(costly.Running, max(1, min(runtime.NumCPU(), runtime.GOMAXPROCS(0))/2))
		}
		for _, frequent := range []*concurrencyLimit{l.reports, l.queries, l.largeEdits} {
			frequent.Budget = concurrency.NewBudget(quota.TimePerSecond())
		}
		l.exports.perNode = true
	}
	return l
}

// forRoute returns the limits that a request to the route must pass, in order. Edits and reads of a single
// record have none; see forRequest for large edits.
func (l concurrencyLimits) forRoute(r *route) []*concurrencyLimit {
	switch {
	case slices.Contains(r.mediaTypes, mediaEventStream) || r.has(longPoll):
		return []*concurrencyLimit{l.streams}
	case r.has(parsesUpload):
		return []*concurrencyLimit{l.parses, l.nodeParses}
	case r.audit == app.AuditExport:
		return []*concurrencyLimit{l.exports}
	case r.queryKind == "report" || r.queryKind == "duplicates" || r.has(scansEntity):
		return []*concurrencyLimit{l.reports}
	case r.has(noDeadline) || len(r.mediaTypes) > 0:
		return []*concurrencyLimit{l.transfers}
	case r.queryKind != "" && r.queryKind != "point":
		return []*concurrencyLimit{l.queries}
	}
	return nil
}

// forRequest returns the limits of a route, or that of large edits if it has none and r is one. In a hosted node, it first
// reads the body, so that a slow client does not hold a slot that the whole organization shares.
func (l concurrencyLimits) forRequest(rt *route, r *http.Request) ([]*concurrencyLimit, error) {
	if l.largeEdits == nil || r.ContentLength == 0 {
		return rt.limits, nil
	}
	body, err := bufferBody(rt, r)
	if isUpload := body == nil; len(rt.limits) == 0 && (isUpload || len(body) > largeEditBytes) {
		return []*concurrencyLimit{l.largeEdits}, err
	}
	return rt.limits, err
}

// runWithin calls run once the caller has acquired a slot from each of the limits.
func (s *Server) runWithin(ctx context.Context, limits []*concurrencyLimit, c *app.Call, run func() error) error {
	if len(limits) == 0 {
		return run()
	}
	l, key, holder := limits[0], crm.FoldCase(c.Actor), "you have"
	if l.perNode {
		key, holder = "", "this node has"
	}
	err := l.Do(ctx, key, func() error {
		defer l.Budget.Charge(time.Now())
		return s.runWithin(ctx, limits[1:], c, run)
	})
	if !errors.Is(err, concurrency.ErrLimit) {
		return err
	}
	s.limiter.rejections.WithLabelValues("actor").Inc()
	c.SkipAudit() // a flood of rejected requests must not fill the audit log
	if l.Budget != nil {
		return &crm.Error{Code: api.CodeConcurrencyLimit, Message: fmt.Sprintf("your organization has reached its limit for %s; try again later, or ask your provider to raise its quota of requests per second", l.requests)}
	}
	return &crm.Error{Code: api.CodeConcurrencyLimit, Message: fmt.Sprintf("%s %d %s in progress, which is the limit; try again when one has ended", holder, l.Running, l.requests)}
}
