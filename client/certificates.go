package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Certificates manages the node's TLS certificates.
type Certificates struct{ c *Client }

// List returns the node's certificates.
func (ce Certificates) List(ctx context.Context) ([]api.Certificate, error) {
	return getItems[api.Certificate](ctx, ce.c, request{method: "GET", path: path("status", "certificates")})
}

// Rotate renews the node's certificate and keeps its key. A replica needs a connection to a
// master or relay for this.
func (ce Certificates) Rotate(ctx context.Context) error {
	return ce.c.command(ctx, "POST", "status", "certificates", "rotate")
}
