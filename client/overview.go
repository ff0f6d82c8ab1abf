package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Overview returns what there is to know of an account or a contact; limit is how many
// records a section shows, 0 the server's default.
func (c *Client) Overview(ctx context.Context, entity, id string, limit int) (api.Overview, crm.Freshness, error) {
	var out api.Overview
	q := url.Values{}
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	h, err := c.do(ctx, request{method: "GET", anywhere: true, path: path(entity, id, "overview"), query: q}, &out)
	return out, parseFreshness(h), err
}

// Activities returns the page of a customer's activities that a cursor of an Overview or of
// the page before leads to, the latest first.
func (c *Client) Activities(ctx context.Context, entity, id, cursor string, limit int) (api.Page, error) {
	p, _, err := c.Page(ctx, "activity", Query{Filter: entity + ` == "` + id + `"`, Sort: "-at", Cursor: cursor, Limit: limit})
	return p, err
}
