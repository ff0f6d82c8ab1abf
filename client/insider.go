package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Watched returns what people have seen at the node in this hour, who has seen most first.
func (c *Client) Watched(ctx context.Context) ([]api.Watched, error) {
	return items[api.Watched](ctx, c, request{method: "GET", path: path("insider")})
}

// Lift lets somebody go on whom the node holds up.
func (c *Client) Lift(ctx context.Context, actor string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("insider", actor, "lift")}, nil)
	return err
}
