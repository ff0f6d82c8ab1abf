package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// RequestBreakGlass requests temporary access to an extra role.
func (c *Client) RequestBreakGlass(ctx context.Context, req api.BreakGlassRequest, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path("break-glass"), query: w.query(), body: req})
}

// UpdateBreakGlass approves another user's break-glass request, or ends break-glass access. verb is
// "approve" or "end".
func (c *Client) UpdateBreakGlass(ctx context.Context, id, verb string, w Wait) (EditResult, error) {
	return c.edit(ctx, request{method: "POST", path: path("break-glass", id, verb), query: w.query()})
}
