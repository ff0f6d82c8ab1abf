package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Favorites returns the user's favorites in the order in which they were added.
func (c *Client) Favorites(ctx context.Context) ([]api.SearchHit, error) {
	return getItems[api.SearchHit](ctx, c, request{method: "GET", path: path("favorites")})
}

// AddFavorite adds a record to the user's favorites.
func (c *Client) AddFavorite(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path("favorites"), query: w.query(), body: map[string]string{"entity": entity, "record": id}})
}

// RemoveFavorite removes a record from the user's favorites.
func (c *Client) RemoveFavorite(ctx context.Context, entity, id string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "DELETE", path: path("favorites", entity, id), query: w.query()})
}
