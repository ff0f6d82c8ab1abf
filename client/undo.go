package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Undo reverts an edit. The result lists the values that it skipped because they have changed since.
func (c *Client) Undo(ctx context.Context, req api.UndoRequest, w Wait) (api.UndoResult, error) {
	var out api.UndoResult
	_, err := c.do(ctx, request{method: "POST", idempotent: true, path: path("undo"), query: w.query(), body: req}, &out)
	return out, err
}
