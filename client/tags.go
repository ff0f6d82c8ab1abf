package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Tags returns the values used in a multi-value field of an entity, with their counts. field defaults to "tags".
func (c *Client) Tags(ctx context.Context, entity, field string) (api.TagCounts, error) {
	q := url.Values{"entity": {entity}}
	setParam(q, "field", field)
	return fetch[api.TagCounts](ctx, c, request{method: "GET", path: path("tags"), query: q})
}
