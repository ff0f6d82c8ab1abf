package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Overview returns the overview of an account or contact. limit is the number of records per section; 0 is
// the server's default.
func (c *Client) Overview(ctx context.Context, entity, id string, limit int) (api.Overview, crm.Freshness, error) {
	var out api.Overview
	q := url.Values{}
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	h, err := c.do(ctx, request{method: "GET", anyNode: true, path: path(entity, id, "overview"), query: q}, &out)
	return out, parseFreshness(h), err
}

// Activities returns a page of a customer's activities, newest first. cursor comes from an Overview or
// from the previous page.
func (c *Client) Activities(ctx context.Context, entity, id, cursor string, limit int) (api.RecordList, error) {
	p, _, err := c.Page(ctx, "activity", Query{Filter: entity + ` == "` + id + `"`, Sort: "-at", Cursor: cursor, Limit: limit})
	return p, err
}
