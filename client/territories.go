package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Territories manages territories. It needs a master.
type Territories struct{ c *Client }

// Add adds a territory.
func (t Territories) Add(ctx context.Context, code, name string, w Wait) (EditResult, error) {
	q := request{method: "POST", path: path("territories"), query: w.query(), body: api.NewTerritory{Code: code, Name: name}}
	return t.c.edit(ctx, q)
}

// Rename changes the display name of a territory.
func (t Territories) Rename(ctx context.Context, code, name string, w Wait) (EditResult, error) {
	q := request{method: "PATCH", path: path("territories", code), query: w.query(), body: api.TerritoryChange{Name: name}}
	return t.c.edit(ctx, q)
}
