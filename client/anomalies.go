package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ReadVolumes returns how many records each user has read at the node in the current hour, highest first.
func (c *Client) ReadVolumes(ctx context.Context) ([]api.ReadVolume, error) {
	return getItems[api.ReadVolume](ctx, c, request{method: "GET", path: path("anomalies")})
}

// Unblock unblocks a user who has exceeded the node's read quota.
func (c *Client) Unblock(ctx context.Context, actor string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("anomalies", actor, "unblock")}, nil)
	return err
}
