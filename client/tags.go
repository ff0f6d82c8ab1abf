package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Tags returns what the records of an entity have in a set field, "tags" if it is "".
func (c *Client) Tags(ctx context.Context, entity, field string) ([]api.TagCount, error) {
	q := url.Values{"entity": {entity}}
	set(q, "field", field)
	return items[api.TagCount](ctx, c, request{method: "GET", path: path("tags"), query: q})
}
