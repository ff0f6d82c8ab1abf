package client

import (
	"context"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// JoinTokens manages the tokens with which nodes join the cluster.
type JoinTokens struct{ c *Client }

// Create creates a join token for one new node. A ttl of 0 is the server's default.
func (j JoinTokens) Create(ctx context.Context, site, role string, ttl time.Duration) (api.JoinToken, error) {
	body := map[string]string{"site": site, "role": role}
	if ttl > 0 {
		body["ttl"] = ttl.String()
	}
	return fetch[api.JoinToken](ctx, j.c, request{method: "POST", path: path("tokens"), body: body})
}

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
