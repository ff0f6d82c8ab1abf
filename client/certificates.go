package client

import (
	"context"
	"fmt"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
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

// Approve lets a replica replace its expired certificate. It needs a master. code is the one that the replica shows.
// The error has code not_found if the node has no request, and invalid if the code is another.
func (ce Certificates) Approve(ctx context.Context, node crm.NodeID, code string) error {
	q := request{method: "POST", path: path("nodes", fmt.Sprint(node), "approve"), body: api.EnrollmentApproval{Code: code}}
	_, err := ce.c.do(ctx, q, nil)
	return err
}
