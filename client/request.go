package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// parseFreshness parses the freshness headers of a response.
func parseFreshness(h http.Header) crm.Freshness {
	var f crm.Freshness
	f.SessionToken, _ = api.ParseSessionToken(h.Get(api.HeaderSessionToken))
	f.AsOf, _ = time.Parse(time.RFC3339Nano, h.Get(api.HeaderAsOf))
	f.Pending, _ = strconv.Atoi(h.Get(api.HeaderPending))
	f.Connected = h.Get(api.HeaderConnected) == "true"
	return f
}

// withoutTimeout returns a client whose requests are limited only by their context, for file transfers.
func (c *Client) withoutTimeout() *Client {
	clone := *c
	if c.HTTP != nil && c.HTTP.Timeout > 0 {
		h := *c.HTTP
		h.Timeout = 0
		clone.HTTP = &h
	}
	return &clone
}

func (c *Client) command(ctx context.Context, method string, parts ...string) error {
	_, err := c.do(ctx, request{method: method, path: path(parts...)}, nil)
	return err
}

func (c *Client) readBody(ctx context.Context, q request) ([]byte, error) {
	resp, err := c.open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
}

// setParam sets a query parameter unless value is empty.
func setParam(q url.Values, name, value string) {
	if value != "" {
		q.Set(name, value)
	}
}

func setLimit(q url.Values, limit int) {
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
}

// getItems sends a request whose response is a list without pagination.
func getItems[T any](ctx context.Context, c *Client, q request) ([]T, error) {
	var out api.Items[T]
	_, err := c.do(ctx, q, &out)
	return out.Items, err
}

// fetch sends q and decodes the response.
func fetch[T any](ctx context.Context, c *Client, q request) (out T, err error) {
	_, err = c.do(ctx, q, &out)
	return out, err
}
