package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// GiveToken makes a new token by which the node knows the person of a user or contact.
func (c *Client) GiveToken(ctx context.Context, entity, id string) (api.UserToken, error) {
	var out api.UserToken
	_, err := c.do(ctx, request{method: "POST", path: path(entity, id, "token")}, &out)
	return out, err
}

// EndToken has the node know the person of a user or contact no more.
func (c *Client) EndToken(ctx context.Context, entity, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path(entity, id, "token")}, nil)
	return err
}
