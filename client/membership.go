package client

import (
	"context"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// AddSite adds a site. Like the other changes of the cluster's membership, call it on a master.
func (c *Client) AddSite(ctx context.Context, site api.NewSite, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path("sites"), query: w.query(), body: site})
}

// ChangeSite changes the settings of a site, and grants or revokes territories.
func (c *Client) ChangeSite(ctx context.Context, name string, change api.SiteChange, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "PATCH", path: path("sites", name), query: w.query(), body: change})
}

// RemoveSite removes a site. The error has code guard_failed if the site is still in use.
func (c *Client) RemoveSite(ctx context.Context, name string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "DELETE", path: path("sites", name), query: w.query()})
}

// AddTerritory adds a territory.
func (c *Client) AddTerritory(ctx context.Context, code, name string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path("territories"), query: w.query(), body: api.NewTerritory{Code: code, Name: name}})
}

// RenameTerritory changes the display name of a territory.
func (c *Client) RenameTerritory(ctx context.Context, code, name string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "PATCH", path: path("territories", code), query: w.query(), body: api.TerritoryChange{Name: name}})
}

// RemoveReplica permanently removes a replica. The error has code guard_failed if the node is a master or was
// already removed.
func (c *Client) RemoveReplica(ctx context.Context, n crm.NodeID, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path("nodes", strconv.FormatUint(uint64(n), 10), "remove"), query: w.query()})
}
