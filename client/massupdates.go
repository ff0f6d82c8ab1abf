package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// MassUpdates changes many records in one job.
type MassUpdates struct{ c *Client }

// Start starts a job that runs a mass update or undoes one. [Jobs.Await] waits for the result.
func (mu MassUpdates) Start(ctx context.Context, m api.MassUpdate) (api.Job, error) {
	return fetch[api.Job](ctx, mu.c, request{method: "POST", path: path("mass-updates"), idempotent: true, body: m})
}

// Preview says which records a mass update would change, and changes nothing.
func (mu MassUpdates) Preview(ctx context.Context, m api.MassUpdate) (api.MassPreview, error) {
	return fetch[api.MassPreview](ctx, mu.c, request{method: "POST", path: path("mass-updates", "preview"), body: m})
}
