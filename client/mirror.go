package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Mirror manages the PostgreSQL mirror. It needs an administrator and a master.
type Mirror struct{ c *Client }

// Status returns the settings, the lag and the current error.
func (m Mirror) Status(ctx context.Context) (api.MirrorStatus, error) {
	return fetch[api.MirrorStatus](ctx, m.c, request{method: "GET", path: path("mirror")})
}

// Set checks the database, saves the settings and starts a copy.
func (m Mirror) Set(ctx context.Context, in api.MirrorInput) (api.MirrorStatus, error) {
	return fetch[api.MirrorStatus](ctx, m.c, request{method: "PUT", path: path("mirror"), body: in})
}

// Remove stops the mirror. The tables stay in the database.
func (m Mirror) Remove(ctx context.Context) (api.MirrorStatus, error) {
	return fetch[api.MirrorStatus](ctx, m.c, request{method: "DELETE", path: path("mirror")})
}
