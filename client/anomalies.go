package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Anomalies reports unusual read volumes at the node.
type Anomalies struct{ c *Client }

// ReadVolumes returns how many records each user has read at the node in the current hour, highest first.
func (a Anomalies) ReadVolumes(ctx context.Context) ([]api.ReadVolume, error) {
	return getItems[api.ReadVolume](ctx, a.c, request{method: "GET", path: path("anomalies")})
}

// Unblock unblocks a user who has exceeded the node's read quota.
func (a Anomalies) Unblock(ctx context.Context, actor string) error {
	_, err := a.c.do(ctx, request{method: "POST", path: path("anomalies", actor, "unblock")}, nil)
	return err
}
