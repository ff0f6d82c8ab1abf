package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// BreakGlass manages temporary emergency access.
type BreakGlass struct{ c *Client }

// Request requests temporary access to an extra role.
func (b BreakGlass) Request(ctx context.Context, req api.BreakGlassRequest, w Wait) (EditResult, error) {
	return b.c.edit(ctx, request{method: "POST", path: path("break-glass"), query: w.query(), body: req})
}

// Update approves another user's break-glass request, or ends break-glass access. verb is
// "approve" or "end".
func (b BreakGlass) Update(ctx context.Context, id, verb string, w Wait) (EditResult, error) {
	return b.c.edit(ctx, request{method: "POST", path: path("break-glass", id, verb), query: w.query()})
}
