package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A Client calls the API of one node. Its errors are [*crm.Error] values with the code, item and message
// from the node, or with code unavailable if the node is unreachable.
//
// Every POST, PATCH and DELETE carries an idempotency key. If the response to an edit or to the start of a
// job is lost, the client retries up to three times at the same node with the same key, and then fails
// with [api.CodeOutcomeUnknown].
type Client struct {
	BaseURL string       // such as http://localhost:8400
	Token   string       // bearer token; "" sends none
	HTTP    *http.Client // nil: http.DefaultClient

	Failover *Failover // nil disables failover
	TimeZone string    // IANA name of the time zone for dates; "": the user's, else the site's, else UTC

	key string // see WithIdempotencyKey
}

// maxResponseBytes is the size limit of a response.
const maxResponseBytes = 256 << 20

// A request is one API call.
type request struct {
	method, path string
	query        url.Values
	header       http.Header
	body         any    // nil for no body; an io.Reader is sent as is, anything else as JSON
	anyNode      bool   // any node that holds the records can serve the request, so it may fail over
	anyMaster    bool   // it reads the change feed, so it may fail over to another master
	idempotent   bool   // the route honors the idempotency key, so a retry at the same node is safe
	key          string // the Idempotency-Key header; set by open
}

// path escapes the parts and joins them into an API path.
func path(parts ...string) string {
	var b strings.Builder
	b.WriteString("/api/v1")
	for _, p := range parts {
		b.WriteString("/" + url.PathEscape(p))
	}
	return b.String()
}

// do sends q, decodes the response into out unless out is nil, and returns the response header.
func (c *Client) do(ctx context.Context, q request, out any) (http.Header, error) {
	resp, err := c.open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err == nil && out != nil {
		err = json.Unmarshal(body, out)
	}
	if err != nil {
		return resp.Header, &crm.Error{
			Code:    crm.CodeUnavailable,
			Op:      q.method + " " + q.path,
			Item:    c.BaseURL,
			Message: "the response is truncated or not from a tradepost node",
			Err:     err,
		}
	}
	return resp.Header, nil
}

// open sends q and returns the response with its body open. An error response is returned as an error.
func (c *Client) open(ctx context.Context, q request) (*http.Response, error) {
	if api.TakesIdempotencyKey(q.method) {
		q.key = c.idempotencyKey()
	}
	switch {
	case c.Failover != nil && (q.anyNode || q.anyMaster):
		return c.Failover.open(ctx, c, q)
	case q.idempotent:
		resp, _, err := c.write(ctx, q)
		return resp, err
	}
	return c.send(ctx, q)
}

// send sends q once to BaseURL, without failover or retries.
func (c *Client) send(ctx context.Context, q request) (*http.Response, error) {
	r, err := c.newHTTPRequest(ctx, q)
	if err != nil {
		return nil, err
	}
	resp, err := cmp.Or(c.HTTP, http.DefaultClient).Do(r)
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err
		}
		return nil, &crm.Error{Code: crm.CodeUnavailable, Op: q.method + " " + q.path, Item: c.BaseURL, Message: "the node cannot be reached", Err: err}
	}
	if resp.StatusCode < 300 {
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, decodeProblem(resp, q, c.BaseURL)
}

func (c *Client) newHTTPRequest(ctx context.Context, q request) (*http.Request, error) {
	body, contentType := io.Reader(nil), "application/json"
	if file, ok := q.body.(io.Reader); ok {
		body, contentType = file, "application/octet-stream"
	} else if q.body != nil {
		b, err := json.Marshal(q.body)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", q.method, q.path, err)
		}
		body = bytes.NewReader(b)
	}
	target := strings.TrimRight(c.BaseURL, "/") + q.path
	if len(q.query) > 0 {
		target += "?" + q.query.Encode()
	}
	r, err := http.NewRequestWithContext(ctx, q.method, target, body)
	if err != nil {
		return nil, &crm.Error{Code: crm.CodeInvalid, Item: c.BaseURL, Message: "not an address such as http://localhost:8400", Err: err}
	}
	for name, values := range q.header {
		r.Header[name] = values
	}
	if q.key != "" {
		setIdempotencyKey(r.Header, q.key)
	}
	if body != nil {
		r.Header.Set("Content-Type", contentType)
	}
	if c.TimeZone != "" {
		r.Header.Set(api.HeaderTimeZone, c.TimeZone)
	}
	if c.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.Token)
	}
	return r, nil
}

// decodeProblem decodes an error response.
func decodeProblem(resp *http.Response, q request, baseURL string) error {
	var p api.Problem
	body, err := io.ReadAll(io.LimitReader(resp.Body, api.MaxBody))
	if err == nil {
		err = json.Unmarshal(body, &p)
	}
	if resp.StatusCode == http.StatusRequestHeaderFieldsTooLarge || resp.StatusCode == http.StatusRequestURITooLong {
		message := fmt.Sprintf("the filter and other parameters total %d bytes; the limit is about %d",
			len(q.query.Encode()), api.MaxHeaderBytes)
		return &crm.Error{Code: crm.CodeTooLarge, Item: "query", Message: message}
	}
	if err != nil || p.Code == "" {
		message := "unexpected response " + resp.Status + " that is not from a tradepost node; check for a proxy in between"
		return &crm.Error{Code: crm.CodeUnavailable, Op: q.method + " " + q.path, Item: baseURL, Message: message}
	}
	if p.Outcome != nil {
		return &rejectedError{p.Err(), *p.Outcome}
	}
	return p.Err()
}

// rejectedError is an error that carries the outcome of a rejected edit.
type rejectedError struct {
	cause   *crm.Error
	outcome api.Outcome
}

func (r *rejectedError) Error() string { return r.cause.Error() }

func (r *rejectedError) Unwrap() error { return r.cause }

// OutcomeOf returns the outcome of a rejected edit, or nil if err is any other error.
func OutcomeOf(err error) *api.Outcome {
	if r, ok := errors.AsType[*rejectedError](err); ok {
		return &r.outcome
	}
	return nil
}

// asCRMError returns a copy of the *crm.Error in the chain of err. If there is none, it returns an
// internal error with the text of err.
func asCRMError(err error) crm.Error {
	if e, ok := errors.AsType[*crm.Error](err); ok {
		return *e
	}
	return crm.Error{Code: crm.CodeInternal, Message: err.Error()}
}

// Do sends a request for which the client has no method, to BaseURL only. The target is a path
// with an optional query, such as "/api/v1/account?limit=1". The body is nil, an io.Reader, or a
// value to encode as JSON. The response is decoded into out unless out is nil.
func (c *Client) Do(ctx context.Context, method, target string, body, out any) error {
	_, err := c.do(ctx, request{method: method, path: target, body: body}, out)
	return err
}

// Stream is like Do, for a GET whose response is not JSON. The caller must close the body.
func (c *Client) Stream(ctx context.Context, target string) (*http.Response, error) {
	return c.open(ctx, request{method: "GET", path: target})
}
