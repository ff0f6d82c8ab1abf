package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// maxRetries is how often a write whose response was lost is sent again.
const maxRetries = 3

// WithIdempotencyKey returns a client that sends key in place of a random one. Use it for a single
// call, and again to retry that call at the same node after [api.CodeOutcomeUnknown] or a restart of
// your program. It does not fail over, because another node may not know the key.
//
// The key is 1 to 255 printable ASCII characters, and should be random. See docs/idempotency.md.
func (c *Client) WithIdempotencyKey(key string) *Client {
	keyed := *c
	keyed.key, keyed.Failover = key, nil
	return &keyed
}

// idempotencyKey returns the header value for a new request.
func (c *Client) idempotencyKey() string {
	if c.key == "" {
		return `"` + rand.Text() + `"`
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(c.key) + `"`
}

// setIdempotencyKey sets the header under a name that is not canonical. Under the canonical name,
// net/http resends the request by itself when a reused connection breaks. That is unsafe on routes
// that ignore the key, and it would hide from writeOnce that the first attempt was sent.
func setIdempotencyKey(h http.Header, key string) {
	h[strings.ToLower(api.HeaderIdempotencyKey)] = []string{key}
}

// write sends a write to BaseURL and reads its response whole. If that is lost and the route honors
// idempotency keys, it retries there. untaken means that the write certainly had no effect, so
// another node may be tried.
func (c *Client) write(ctx context.Context, q request) (resp *http.Response, untaken bool, err error) {
	resp, untaken, err = c.writeOnce(ctx, q)
	if crm.CodeOf(err) != api.CodeOutcomeUnknown {
		return resp, untaken, err
	}
	unknown := err
	for try := 0; q.idempotent && try < maxRetries && !timedOut(err); try++ {
		select {
		case <-ctx.Done():
			return nil, false, unknown
		case <-time.After(firstRetry << try):
		}
		// An error about the node or the caller says nothing about the first attempt.
		resp, _, err = c.writeOnce(ctx, q)
		if err == nil || api.RecordError(crm.CodeOf(err)) || crm.CodeOf(err) == crm.CodeKeyReused || OutcomeOf(err) != nil {
			return resp, false, err
		}
	}
	return nil, false, unknown
}

// timedOut reports whether the caller's time limit ended a request. A retry would exceed it.
func timedOut(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}

// writeOnce is write without retries.
func (c *Client) writeOnce(ctx context.Context, q request) (resp *http.Response, untaken bool, err error) {
	var unconnected atomic.Bool
	resp, err = c.send(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { unconnected.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { unconnected.Store(false) },
	}), q)
	if err == nil {
		defer resp.Body.Close()
		var body []byte
		if body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer)); err == nil {
			resp.Body = io.NopCloser(bytes.NewReader(body))
			return resp, false, nil
		}
	} else if e := detailsOf(err); unconnected.Load() || e.Code != crm.CodeUnavailable || e.Item != c.BaseURL {
		return nil, unconnected.Load() || sentElsewhere(err), err
	}
	return nil, false, &crm.Error{Code: api.CodeOutcomeUnknown, Op: q.method + " " + q.path, Item: c.BaseURL,
		Message: "the edit was sent and not answered: look at this node whether it is there before you make it again", Err: err}
}
