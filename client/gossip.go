package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Gossip manages the gossip pool.
type Gossip struct{ c *Client }

// Status returns the node's view of the gossip pool.
func (gs Gossip) Status(ctx context.Context) (api.GossipStatus, error) {
	return fetch[api.GossipStatus](ctx, gs.c, request{method: "GET", path: path("status", "gossip")})
}

// RotateKey makes a master generate a new gossip key. The error has code guard_failed while a
// rotation is in progress.
func (gs Gossip) RotateKey(ctx context.Context) error {
	return gs.c.command(ctx, "POST", "status", "gossip", "rotate")
}
