package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// History returns the part of a record's change history that the node has.
func (c *Client) History(ctx context.Context, entity, id string) (api.RecordHistory, error) {
	var out api.RecordHistory
	_, err := c.do(ctx, request{method: "GET", path: path(entity, id, "history")}, &out)
	return out, err
}
