package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// JoinTokens manages the tokens with which nodes join the cluster. [Nodes.Add] creates them.
type JoinTokens struct{ c *Client }

// List returns all join tokens without their secrets. The node must be a master.
func (j JoinTokens) List(ctx context.Context) ([]api.JoinTokenInfo, error) {
	return getItems[api.JoinTokenInfo](ctx, j.c, request{method: "GET", path: path("tokens")})
}

// Revoke prevents the join token with the given ID from being used. The node must be a
// master. The error has crm.CodeGuard if the token was already used.
func (j JoinTokens) Revoke(ctx context.Context, id string) error {
	_, err := j.c.do(ctx, request{method: "DELETE", path: path("tokens", id)}, nil)
	return err
}
