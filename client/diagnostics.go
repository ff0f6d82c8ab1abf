package client

import (
	"context"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Diagnostics inspects the node at the client's BaseURL.
type Diagnostics struct{ c *Client }

// Ready returns nil if the node is ready to serve, and otherwise the reason.
func (di Diagnostics) Ready(ctx context.Context) error {
	_, err := di.c.do(ctx, request{method: "GET", path: "/readyz"}, nil)
	return err
}

// Status decodes the state of the node into out.
func (di Diagnostics) Status(ctx context.Context, out any) error {
	_, err := di.c.do(ctx, request{method: "GET", path: path("status")}, out)
	return err
}

// ConfirmClock tells the node that its system clock is right. now is the current time by another clock. The error has
// code invalid if the two differ by more than 5 minutes, unless the caller may move the node's estimate forward to now.
func (di Diagnostics) ConfirmClock(ctx context.Context, now time.Time) error {
	q := request{method: "POST", path: path("status", "clock", "confirm"), body: api.ConfirmClockRequest{Time: now}}
	_, err := di.c.do(ctx, q, nil)
	return err
}

// Outbox returns the node's edits that the masters have not committed.
func (di Diagnostics) Outbox(ctx context.Context) ([]api.OutboxEntry, error) {
	return getItems[api.OutboxEntry](ctx, di.c, request{method: "GET", path: path("outbox")})
}

// Check runs an integrity check of the node's files and returns the problems found.
func (di Diagnostics) Check(ctx context.Context) ([]api.Finding, error) {
	return getItems[api.Finding](ctx, di.c, request{method: "GET", path: path("check")})
}

// Profile returns a pprof profile. kind is goroutine, heap or cpu. A CPU profile runs for d, at most
// [api.MaxProfileDuration].
func (di Diagnostics) Profile(ctx context.Context, kind string, d time.Duration) ([]byte, error) {
	q := request{method: "GET", path: path("status", "profile"), query: url.Values{"kind": {kind}, "duration": {d.String()}}}
	return di.c.readBody(ctx, q)
}

// Metrics returns the node's metrics in the Prometheus text format.
func (di Diagnostics) Metrics(ctx context.Context) ([]byte, error) {
	return di.c.readBody(ctx, request{method: "GET", path: "/metrics"})
}
