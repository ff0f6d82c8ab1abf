package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"sync"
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

	// processors limits how many of the running requests compute their result at once. It does not cover sending the
	// result, so a slow client delays no other. It is nil unless the node is hosted.
	processors *concurrency.Limiter
}

// concurrencyLimits holds the limits of a server. They are listed in docs/reference/limits.md.
type concurrencyLimits struct {
	streams, parses, nodeParses, exports, reports, transfers, queries *concurrencyLimit

	largeEdits *concurrencyLimit // nil unless the node is hosted

	reads *concurrency.Turns // so that saves and sync continue when reads overload the node
}

// readTurn is the longest time for which a running read keeps the next from starting.
const readTurn = 10 * time.Millisecond

// takesTurns reports whether a request is a read that may wait for others. A read of one record is too short to
// matter, a linearizable one mostly waits for the leader, and the node's status is needed most during an overload.
func takesTurns(rt *route, consistency crm.Consistency) bool {
	isStream := slices.Contains(rt.mediaTypes, mediaEventStream) || rt.has(longPoll)
	return rt.onlyReads() && rt.queryKind != "point" && consistency.Level != crm.Leader && !isStream && !rt.has(whileLocked|whileDrained)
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
	l.reads = concurrency.NewTurns(runtime.GOMAXPROCS(0), readTurn)
	if hosted { // leave processors for the other organizations
		processors := max(1, min(runtime.NumCPU(), runtime.GOMAXPROCS(0))/2)
		l.largeEdits = limit("large edits", 32, 32) // the waiting ones hold their bodies in memory
		for _, costly := range []*concurrencyLimit{l.reports, l.queries, l.largeEdits} {
			costly.perNode = true
			costly.processors = &concurrency.Limiter{
				Running: processors,
				Waiting: costly.Running,
				Timeout: queueTimeout,
				Budget:  concurrency.NewBudget(quota.TimePerSecond()),
			}
		}
		l.nodeParses.Running = min(l.nodeParses.Running, processors)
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
		if rt.onlyReads() { // a large preview must not use the time of edits
			return []*concurrencyLimit{l.queries}, err
		}
		return []*concurrencyLimit{l.largeEdits}, err
	}
	return rt.limits, err
}

// runWithin calls run once the caller has acquired a slot from each of the limits, which takes at most queueTimeout. run
// may call releaseProcessor when it only has to send its result.
func (s *Server) runWithin(ctx context.Context, limits []*concurrencyLimit, c *app.Call, run func(releaseProcessor func()) error) error {
	releaseProcessor := func() {}
	if len(limits) == 0 {
		return run(releaseProcessor)
	}
	queued, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	for _, l := range limits {
		release, err := l.Acquire(queued, l.key(c))
		if err != nil {
			return s.refuseOverLimit(ctx, l, c)
		}
		defer release()
		if l.processors != nil {
			if releaseProcessor, err = l.acquireProcessor(queued); err != nil {
				return s.refuseOverLimit(ctx, l, c)
			}
			defer releaseProcessor()
		}
	}
	return run(releaseProcessor)
}

func (l *concurrencyLimit) key(c *app.Call) string {
	if l.perNode {
		return ""
	}
	return crm.FoldCase(c.Actor)
}

// acquireProcessor waits for a turn. The first call of the returned function ends it, and charges the budget for it.
func (l *concurrencyLimit) acquireProcessor(ctx context.Context) (func(), error) {
	release, err := l.processors.Acquire(ctx, "")
	if err != nil {
		return nil, err
	}
	start := time.Now()
	return sync.OnceFunc(func() {
		l.processors.Budget.Charge(start)
		release()
	}), nil
}

// refuseOverLimit returns the error for a request that got no slot from l.
func (s *Server) refuseOverLimit(ctx context.Context, l *concurrencyLimit, c *app.Call) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.limiter.rejections.WithLabelValues("actor").Inc()
	c.SkipAudit() // a flood of rejected requests must not fill the audit log
	if l.processors != nil && l.processors.Budget != nil {
		message := fmt.Sprintf("your organization has reached its limit for %s; "+
			"try again later, or ask your provider to raise its quota of requests per second",
			l.requests)
		return &crm.Error{Code: api.CodeConcurrencyLimit, Message: message}
	}
	holder := "you have"
	if l.perNode {
		holder = "this node has"
	}
	message := fmt.Sprintf("%s %d %s in progress, which is the limit; try again when one has ended",
		holder, l.Running, l.requests)
	return &crm.Error{Code: api.CodeConcurrencyLimit, Message: message}
}
