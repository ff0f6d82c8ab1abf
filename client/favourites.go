package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Favourites returns the user's favourites, in the order in which they were added.
func (c *Client) Favourites(ctx context.Context) ([]api.Hit, error) {
	return items[api.Hit](ctx, c, request{method: "GET", path: path("favourites")})
}

// AddFavourite makes a record a favourite of the user.
func (c *Client) AddFavourite(ctx context.Context, entity, id string, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "POST", path: path("favourites"), query: w.query(), body: map[string]string{"entity": entity, "record": id}})
}

// RemoveFavourite makes the record no favourite of the user any more.
func (c *Client) RemoveFavourite(ctx context.Context, id string, w Wait) (Edited, error) {
	return c.edit(ctx, request{method: "DELETE", path: path("favourites", id), query: w.query()})
}
