package client

import (
	"context"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// ChangeNode sets the address and roles of any node. Call it on a master. The error has code guard_failed
// if clients would be left without a node.
func (c *Client) ChangeNode(ctx context.Context, n crm.NodeID, change api.NodeChange) (api.NodeServices, error) {
	return c.commandNode(ctx, n, "serve", change)
}

// Drain tells a node to stop serving clients. Unless force is set, the error has code guard_failed if
// clients would be left without a node. The drain is complete when [Client.Nodes] shows the command as
// done.
func (c *Client) Drain(ctx context.Context, n crm.NodeID, force bool) (api.NodeServices, error) {
	return c.commandNode(ctx, n, "drain", api.NodeChange{Force: force})
}

// Resume ends a drain and cancels a restart that has not started. Call it on a master. A branch can also
// end its own drain for clients that connect to it directly; the response then shows the drain as refused.
func (c *Client) Resume(ctx context.Context, n crm.NodeID) (api.NodeServices, error) {
	return c.commandNode(ctx, n, "resume", api.NodeChange{})
}

// Restart tells a node to restart with the binary on its disk. [Client.Nodes] shows the node's response. A
// master that is needed for the quorum refuses unless force is set.
func (c *Client) Restart(ctx context.Context, n crm.NodeID, force bool) (api.NodeServices, error) {
	return c.commandNode(ctx, n, "restart", api.NodeChange{Force: force})
}

func (c *Client) commandNode(ctx context.Context, n crm.NodeID, verb string, body api.NodeChange) (out api.NodeServices, err error) {
	_, err = c.do(ctx, request{method: "POST", idempotent: true, path: path("nodes", strconv.FormatUint(uint64(n), 10), verb), body: body}, &out)
	return out, err
}
