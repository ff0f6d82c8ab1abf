package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// StartMassUpdate starts a job that runs a mass update or undoes one. [Client.Job] waits for the result.
func (c *Client) StartMassUpdate(ctx context.Context, m api.MassUpdate) (api.Job, error) {
	return c.doJobRequest(ctx, request{method: "POST", path: path("mass-updates"), idempotent: true, body: m})
}

// PreviewMassUpdate says which records a mass update would change, and changes nothing.
func (c *Client) PreviewMassUpdate(ctx context.Context, m api.MassUpdate) (out api.MassPreview, err error) {
	_, err = c.do(ctx, request{method: "POST", path: path("mass-updates", "preview"), body: m}, &out)
	return out, err
}
