package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Views returns the saved views visible to the user, for one entity or, if entity is "", for all.
func (c *Client) Views(ctx context.Context, entity string) ([]api.View, error) {
	q := url.Values{}
	setParam(q, "entity", entity)
	return getItems[api.View](ctx, c, request{method: "GET", path: path("views"), query: q})
}

// SaveView saves a view under its name.
func (c *Client) SaveView(ctx context.Context, v api.View, w Wait) (EditResult, error) {
	body := map[string]any{"name": v.Name, "entity": v.Entity, "filter": v.Filter, "fields": v.Fields, "sort": v.Sort, "group": v.Group, "shared": v.Shared}
	return c.edit(ctx, request{method: "POST", path: path("views"), query: w.query(), body: body})
}
