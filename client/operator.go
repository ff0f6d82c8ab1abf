package client

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
)

// Promote makes a master a voter and waits until it is one. After an error with code timeout, the master
// is still promoted once it is healthy.
func (c *Client) Promote(ctx context.Context, n crm.NodeID) error {
	return c.command(ctx, "POST", "nodes", fmt.Sprint(n), "promote")
}

// Demote makes a master a nonvoter. The error has code guard_failed if no healthy majority would remain.
func (c *Client) Demote(ctx context.Context, n crm.NodeID) error {
	return c.command(ctx, "POST", "nodes", fmt.Sprint(n), "demote")
}

// Autopilot returns the health of the masters. Any master can respond as long as there is a leader.
func (c *Client) Autopilot(ctx context.Context) (s api.AutopilotState, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("raft", "autopilot", "state")}, &s)
	return s, err
}

// AutopilotPolicy returns the responding master's copy of the autopilot policy. It works without a leader.
func (c *Client) AutopilotPolicy(ctx context.Context) (p api.AutopilotPolicy, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("raft", "autopilot")}, &p)
	return p, err
}

// SetAutopilotPolicy updates policy settings, keyed by their JSON names, and returns the full policy.
func (c *Client) SetAutopilotPolicy(ctx context.Context, changes map[string]any) (p api.AutopilotPolicy, err error) {
	_, err = c.do(ctx, request{method: "PATCH", path: path("raft", "autopilot"), body: changes}, &p)
	return p, err
}

// UpgradeStatus returns the active cluster version and the versions that the nodes support. Call it on a
// master.
func (c *Client) UpgradeStatus(ctx context.Context) (s upgrade.Status, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("raft", "upgrade")}, &s)
	if crm.CodeOf(err) == crm.CodeInvalid { // an older node has no such route, and parses the path as /{entity}/{id}
		const message = "this node runs an older version that does not report its upgrade status; ask an upgraded master"
		err = &crm.Error{Code: crm.CodeNotFound, Op: "get upgrade status", Item: c.BaseURL, Message: message}
	}
	return s, err
}

// HoldUpgrade sets whether this master requires upgrades to be finalized manually.
func (c *Client) HoldUpgrade(ctx context.Context, on bool) error {
	if on {
		return c.command(ctx, "POST", "raft", "upgrade", "hold")
	}
	return c.command(ctx, "DELETE", "raft", "upgrade", "hold")
}

// FinalizeUpgrade activates the version that all masters support. The error has code guard_failed if a
// master is outdated or unreachable.
func (c *Client) FinalizeUpgrade(ctx context.Context) error {
	return c.command(ctx, "POST", "raft", "upgrade", "finalize")
}

// Gossip returns the node's view of the gossip pool.
func (c *Client) Gossip(ctx context.Context) (g api.GossipStatus, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("status", "gossip")}, &g)
	return g, err
}

// RotateGossipKey makes a master generate a new gossip key. The error has code guard_failed while a
// rotation is in progress.
func (c *Client) RotateGossipKey(ctx context.Context) error {
	return c.command(ctx, "POST", "status", "gossip", "rotate")
}

// Certificates returns the CA's certificate and the node's certificates.
func (c *Client) Certificates(ctx context.Context) ([]api.Certificate, error) {
	return getItems[api.Certificate](ctx, c, request{method: "GET", path: path("status", "certificates")})
}

// RotateCertificate renews the node's certificate and keeps its key. A replica needs a connection to a
// master for this.
func (c *Client) RotateCertificate(ctx context.Context) error {
	return c.command(ctx, "POST", "status", "certificates", "rotate")
}

// Profile returns a pprof profile. kind is goroutine, heap or cpu. A CPU profile runs for d, at most
// [api.MaxProfileDuration].
func (c *Client) Profile(ctx context.Context, kind string, d time.Duration) ([]byte, error) {
	return c.readBody(ctx, request{method: "GET", path: path("status", "profile"), query: url.Values{"kind": {kind}, "duration": {d.String()}}})
}

// Scrape returns the node's metrics in the Prometheus text format.
func (c *Client) Scrape(ctx context.Context) ([]byte, error) {
	return c.readBody(ctx, request{method: "GET", path: "/metrics"})
}

func (c *Client) command(ctx context.Context, method string, parts ...string) error {
	_, err := c.do(ctx, request{method: method, path: path(parts...)}, nil)
	return err
}

func (c *Client) readBody(ctx context.Context, q request) ([]byte, error) {
	resp, err := c.open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
}
