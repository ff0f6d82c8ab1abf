package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Views manages saved views.
type Views struct{ c *Client }

// List returns the saved views visible to the user, for one entity or, if entity is "", for all.
func (vs Views) List(ctx context.Context, entity string) ([]api.View, error) {
	q := url.Values{}
	setParam(q, "entity", entity)
	return getItems[api.View](ctx, vs.c, request{method: "GET", path: path("views"), query: q})
}

// Save saves a view under its name.
func (vs Views) Save(ctx context.Context, v api.View, w Wait) (EditResult, error) {
	body := map[string]any{"name": v.Name, "entity": v.Entity, "filter": v.Filter, "fields": v.Fields, "sort": v.Sort, "group": v.Group, "shared": v.Shared}
	return vs.c.edit(ctx, request{method: "POST", path: path("views"), query: w.query(), body: body})
}
