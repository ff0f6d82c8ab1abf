package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Favorites manages the user's favorite records.
type Favorites struct{ c *Client }

// List returns the user's favorites in the order in which they were added.
func (f Favorites) List(ctx context.Context) ([]api.SearchHit, error) {
	return getItems[api.SearchHit](ctx, f.c, request{method: "GET", path: path("favorites")})
}

// Add adds a record to the user's favorites.
func (f Favorites) Add(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	q := request{method: "POST", path: path("favorites"), query: w.query(), body: map[string]string{"entity": entity, "record": id}}
	return f.c.edit(ctx, q)
}

// Remove removes a record from the user's favorites.
func (f Favorites) Remove(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	return f.c.edit(ctx, request{method: "DELETE", path: path("favorites", entity, id), query: w.query()})
}
