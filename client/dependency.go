package client

import (
	"context"
	"maps"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Dependents lists what uses an entity, field, option or record. It is for administrators.
func (c *Client) Dependents(ctx context.Context, t api.DependencyTarget) ([]api.Dependent, error) {
	q := url.Values{"entity": {t.Entity}, "field": {t.Field}, "option": {t.Option}, "record": {t.Record}}
	maps.DeleteFunc(q, func(_ string, v []string) bool { return v[0] == "" })
	out, err := fetch[api.Items[api.Dependent]](ctx, c, request{method: "GET", path: path("schema", "dependents"), query: q})
	return out.Items, err
}
