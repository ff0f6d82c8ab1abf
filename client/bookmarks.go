package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Bookmarks manages one of the user's lists of records.
type Bookmarks struct {
	c    *Client
	list string
}

// List returns the records in the order in which they were added.
func (b Bookmarks) List(ctx context.Context) ([]api.SearchHit, error) {
	return getItems[api.SearchHit](ctx, b.c, request{method: "GET", path: path(b.list)})
}

// Add adds a record to the list.
func (b Bookmarks) Add(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	q := request{method: "POST", path: path(b.list), query: w.query(), body: map[string]string{"entity": entity, "record": id}}
	return b.c.edit(ctx, q)
}

// Remove removes a record from the list.
func (b Bookmarks) Remove(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	return b.c.edit(ctx, request{method: "DELETE", path: path(b.list, entity, id), query: w.query()})
}
