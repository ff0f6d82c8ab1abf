package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Sites manages sites. It needs a master.
type Sites struct{ c *Client }

// Add adds a site.
func (s Sites) Add(ctx context.Context, site api.NewSite, w Wait) (EditResult, error) {
	return s.c.edit(ctx, request{method: "POST", path: path("sites"), query: w.query(), body: site})
}

// Update changes the settings of a site, and grants or revokes territories.
func (s Sites) Update(ctx context.Context, name string, change api.SiteChange, w Wait) (EditResult, error) {
	return s.c.edit(ctx, request{method: "PATCH", path: path("sites", name), query: w.query(), body: change})
}

// Remove removes a site. The error has code guard_failed if the site is still in use.
func (s Sites) Remove(ctx context.Context, name string, w Wait) (EditResult, error) {
	return s.c.edit(ctx, request{method: "DELETE", path: path("sites", name), query: w.query()})
}
