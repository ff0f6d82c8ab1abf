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

// maxRetries is how many times a write is retried after its response was lost.
const maxRetries = 3

// WithIdempotencyKey returns a client that sends key in place of a random one. Use it for a single
// call, and again to retry that call at the same node after [api.CodeOutcomeUnknown] or a restart of
// your program. It does not fail over, because another node may not know the key.
//
// The key is 1 to 255 printable ASCII characters, and should be random. See docs/api/README.md.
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

// setIdempotencyKey sets the header under its lowercase name instead of the canonical one. With the
// canonical name, net/http automatically resends the request when a reused connection breaks. That is
// unsafe on routes that ignore the key, and it would hide from writeOnce that the first attempt was sent.
func setIdempotencyKey(h http.Header, key string) {
	h[strings.ToLower(api.HeaderIdempotencyKey)] = []string{key}
}

// write sends a write to BaseURL and reads the full response. If the response is lost and the route honors
// idempotency keys, it retries at the same node. noEffect means that the write certainly had no effect, so
// another node may be tried.
func (c *Client) write(ctx context.Context, q request) (resp *http.Response, noEffect bool, err error) {
	resp, noEffect, err = c.writeOnce(ctx, q)
	if crm.CodeOf(err) != api.CodeOutcomeUnknown {
		return resp, noEffect, err
	}
	unknownErr := err
	for attempt := 0; q.idempotent && attempt < maxRetries && !timedOut(err); attempt++ {
		select {
		case <-ctx.Done():
			return nil, false, unknownErr
		case <-time.After(minRetryDelay << attempt):
		}
		// If the retry fails with an error about the node or the caller, the outcome of the first attempt is still
		// unknown.
		resp, _, err = c.writeOnce(ctx, q)
		if err == nil || api.IsRecordError(crm.CodeOf(err)) || crm.CodeOf(err) == crm.CodeKeyReused || OutcomeOf(err) != nil {
			return resp, false, err
		}
	}
	return nil, false, unknownErr
}

// timedOut reports whether a request ended because the caller's timeout expired, in which case there is no
// time left for a retry.
func timedOut(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}

// writeOnce is write without retries.
func (c *Client) writeOnce(ctx context.Context, q request) (resp *http.Response, noEffect bool, err error) {
	var awaitingConn atomic.Bool
	resp, err = c.send(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { awaitingConn.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { awaitingConn.Store(false) },
	}), q)
	if err == nil {
		defer resp.Body.Close()
		var body []byte
		if body, err = io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes)); err == nil {
			resp.Body = io.NopCloser(bytes.NewReader(body))
			return resp, false, nil
		}
	} else if e := asCRMError(err); awaitingConn.Load() || e.Code != crm.CodeUnavailable || e.Item != c.BaseURL {
		return nil, awaitingConn.Load() || isNotServing(err), err
	}
	return nil, false, &crm.Error{Code: api.CodeOutcomeUnknown, Op: q.method + " " + q.path, Item: c.BaseURL,
		Message: "the edit was sent but no response arrived; check whether this node saved it before you retry", Err: err}
}
