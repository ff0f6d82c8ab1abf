package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
)

// Nodes manages the nodes of the cluster.
type Nodes struct{ c *Client }

// List returns the nodes of the cluster, sorted by node id.
func (n Nodes) List(ctx context.Context) ([]api.Node, error) {
	return getItems[api.Node](ctx, n.c, request{method: "GET", path: path("nodes")})
}

// Add creates the join token of a new node, and its site and territory if they are new. Call it on a master.
// Repeating it revokes the node's earlier token.
func (n Nodes) Add(ctx context.Context, node api.NewNode) (api.JoinToken, error) {
	return fetch[api.JoinToken](ctx, n.c, request{method: "POST", path: path("nodes"), body: node})
}

// Discover asks the node at BaseURL which nodes serve a role. site is the client's location and defaults
// to the node's site. key identifies the client (see [Failover.Key]) and defaults to the caller's name.
func (n Nodes) Discover(ctx context.Context, role discovery.Role, site, key string) (api.DiscoveryResponse, error) {
	return fetch[api.DiscoveryResponse](ctx, n.c, discoveryRequest(role, site, key))
}

// Update sets the roles of any node. Call it on a master. The error has code guard_failed
// if clients would be left without a node.
func (n Nodes) Update(ctx context.Context, id crm.NodeID, change api.NodeChange) (api.NodeServices, error) {
	return n.post(ctx, id, "serve", change)
}

// Drain tells a node to stop serving clients. Unless force is set, the error has code guard_failed if
// clients would be left without a node. The drain is complete when [Nodes.List] shows the command as
// done.
func (n Nodes) Drain(ctx context.Context, id crm.NodeID, force bool) (api.NodeServices, error) {
	return n.post(ctx, id, "drain", api.NodeChange{Force: force})
}

// Resume ends a drain and cancels a restart that has not started. Call it on a master. A branch can also
// end its own drain for clients that connect to it directly; the response then shows the drain as refused.
func (n Nodes) Resume(ctx context.Context, id crm.NodeID) (api.NodeServices, error) {
	return n.post(ctx, id, "resume", api.NodeChange{})
}

// Restart tells a node to restart with the binary on its disk. [Nodes.List] shows the node's response. A
// master that is needed for the quorum refuses unless force is set.
func (n Nodes) Restart(ctx context.Context, id crm.NodeID, force bool) (api.NodeServices, error) {
	return n.post(ctx, id, "restart", api.NodeChange{Force: force})
}

// Promote makes a master a voter and waits until it is one. After an error with code timeout, the master
// is still promoted once it is healthy.
func (n Nodes) Promote(ctx context.Context, id crm.NodeID) error {
	return n.c.command(ctx, "POST", "nodes", fmt.Sprint(id), "promote")
}

// Demote makes a master a nonvoter. The error has code guard_failed if no healthy majority would remain.
func (n Nodes) Demote(ctx context.Context, id crm.NodeID) error {
	return n.c.command(ctx, "POST", "nodes", fmt.Sprint(id), "demote")
}

// Approve grants a replica's request. Call it on a master. The error has code not_found if the node has no request,
// invalid if the code is wrong or the URL is taken, and guard_failed if the node requests another URL.
func (n Nodes) Approve(ctx context.Context, id crm.NodeID, approval api.NodeApproval) error {
	_, err := n.c.do(ctx, request{method: "POST", path: path("nodes", fmt.Sprint(id), "approve"), body: approval}, nil)
	return err
}

// Thaw unfreezes a node. The masters then accept edits from the first of its disks that connects.
func (n Nodes) Thaw(ctx context.Context, id crm.NodeID) error {
	_, err := n.c.do(ctx, request{method: "POST", path: path("nodes", strconv.FormatUint(uint64(id), 10), "thaw")}, nil)
	return err
}

// Remove permanently removes a node, and summarizes the data on its disk. Call it on a master. The error has code
// guard_failed if no healthy quorum would remain, if a replica is not drained, or if the node was already removed.
func (n Nodes) Remove(ctx context.Context, id crm.NodeID, how api.NodeRemoval) (api.NodeHoldings, error) {
	return fetch[api.NodeHoldings](ctx, n.c, request{method: "POST", path: path("nodes", fmt.Sprint(id), "remove"), body: how})
}

// Holdings summarizes the data on a replica's disk.
func (n Nodes) Holdings(ctx context.Context, id crm.NodeID) (api.NodeHoldings, error) {
	q := request{method: "GET", path: path("nodes", strconv.FormatUint(uint64(id), 10), "holdings")}
	return fetch[api.NodeHoldings](ctx, n.c, q)
}

// UnlockKey returns the key that unlocks a node's encrypted disk. id is the id of the node's record, and
// lock is the lock id that the node displays.
func (n Nodes) UnlockKey(ctx context.Context, id, lock, reason string) (api.UnlockKey, error) {
	header := http.Header{}
	header.Set(api.HeaderReason, reason)
	q := request{method: "POST", path: path("node", id, "unlock-key"), header: header, body: map[string]string{"lock": lock}}
	return fetch[api.UnlockKey](ctx, n.c, q)
}

func (n Nodes) post(ctx context.Context, id crm.NodeID, verb string, body api.NodeChange) (api.NodeServices, error) {
	q := request{method: "POST", idempotent: true, path: path("nodes", strconv.FormatUint(uint64(id), 10), verb), body: body}
	return fetch[api.NodeServices](ctx, n.c, q)
}

func discoveryRequest(role discovery.Role, site, key string) request {
	q := url.Values{}
	setParam(q, "role", string(role))
	setParam(q, "site", site)
	setParam(q, "key", key)
	return request{method: "GET", path: path("discovery"), query: q, header: http.Header{}}
}
