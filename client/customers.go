package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// Customers reads the combined data of an account or contact, and invites contacts to the portal.
type Customers struct{ c *Client }

// Overview returns the overview of an account or contact. limit is the number of records per section; 0 is
// the server's default.
func (cu Customers) Overview(ctx context.Context, entity, id string, limit int) (api.Overview, crm.Freshness, error) {
	var out api.Overview
	q := url.Values{}
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	h, err := cu.c.do(ctx, request{method: "GET", anyNode: true, path: path(entity, id, "overview"), query: q}, &out)
	return out, parseFreshness(h), err
}

// Activities returns a page of a customer's activities, newest first. cursor comes from an Overview or
// from the previous page.
func (cu Customers) Activities(ctx context.Context, entity, id, cursor string, limit int) (api.RecordList, error) {
	p, _, err := cu.c.Records().Page(ctx, "activity", Query{Filter: entity + ` == "` + id + `"`, Sort: "-at", Cursor: cursor, Limit: limit})
	return p, err
}

// Invite invites a contact to the portal.
func (cu Customers) Invite(ctx context.Context, contact string) (api.Invitation, error) {
	q := request{method: "POST", path: path("contact", contact, "invitation"), body: struct{}{}}
	return fetch[api.Invitation](ctx, cu.c, q)
}
