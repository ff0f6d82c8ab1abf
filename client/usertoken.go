package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// CreateUserToken creates a token that authenticates a user or contact at this node.
func (c *Client) CreateUserToken(ctx context.Context, entity, id string) (api.UserToken, error) {
	var out api.UserToken
	_, err := c.do(ctx, request{method: "POST", path: path(entity, id, "token")}, &out)
	return out, err
}

// RevokeUserToken revokes the token of a user or contact at this node.
func (c *Client) RevokeUserToken(ctx context.Context, entity, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path(entity, id, "token")}, nil)
	return err
}
