package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Undo takes an edit back, and names what it leaves alone because it was changed since.
func (c *Client) Undo(ctx context.Context, t api.UndoText, w Wait) (api.Undone, error) {
	var out api.Undone
	_, err := c.do(ctx, request{method: "POST", idempotent: true, path: path("undo"), query: w.query(), body: t}, &out)
	return out, err
}
