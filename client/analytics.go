package client

import (
	"context"
	"maps"
	"net/url"

	"github.com/tradepost-crm/tradepost/crm"
)

// Analytics runs analyses over the records that the caller may read. Any node serves them, offline too.
type Analytics struct{ c *Client }

// Analytics returns the analyses.
func (c *Client) Analytics() Analytics { return Analytics{c} }

// analyze gets a path below /api/v1/analytics. It omits empty parameters.
func analyze[T any](ctx context.Context, a Analytics, query url.Values, segments ...string) (out T, _ crm.Freshness, _ error) {
	maps.DeleteFunc(query, func(name string, _ []string) bool { return query.Get(name) == "" })
	h, err := a.c.do(ctx, request{method: "GET", anyNode: true, path: path(append([]string{"analytics"}, segments...)...), query: query}, &out)
	return out, parseFreshness(h), err
}
