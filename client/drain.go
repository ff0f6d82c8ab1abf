package client

import (
	"context"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// ChangeNode sets the address and the roles of any node; ask a master. The error has code
// guard_failed if clients would be left without a node.
func (c *Client) ChangeNode(ctx context.Context, n crm.NodeID, change api.NodeChange) (api.ServiceText, error) {
	return c.tellNode(ctx, n, "serve", change)
}

// Drain tells a node to serve no clients; the error is as of ChangeNode. It has drained when
// [Client.Nodes] shows the order as done.
func (c *Client) Drain(ctx context.Context, n crm.NodeID, force bool) (api.ServiceText, error) {
	return c.tellNode(ctx, n, "drain", api.NodeChange{Force: force})
}

// Resume ends a drain, and withdraws a restart that has not begun. Ask a master. A branch can end
// its own drain, for the clients that come to it; the answer then shows that drain as refused.
func (c *Client) Resume(ctx context.Context, n crm.NodeID) (api.ServiceText, error) {
	return c.tellNode(ctx, n, "resume", api.NodeChange{})
}

// Restart tells a node to run the program that is on its disk. [Client.Nodes] shows its answer:
// a master that the others cannot do without refuses, unless it is forced.
func (c *Client) Restart(ctx context.Context, n crm.NodeID, force bool) (api.ServiceText, error) {
	return c.tellNode(ctx, n, "restart", api.NodeChange{Force: force})
}

func (c *Client) tellNode(ctx context.Context, n crm.NodeID, verb string, body api.NodeChange) (out api.ServiceText, err error) {
	_, err = c.do(ctx, request{method: "POST", idempotent: true, path: path("nodes", strconv.FormatUint(uint64(n), 10), verb), body: body}, &out)
	return out, err
}
