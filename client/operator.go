package client

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/upgrade"
)

// Promote gives a master a vote, and returns once it has it. After an error of code timeout it gets it when it is healthy.
func (c *Client) Promote(ctx context.Context, n crm.NodeID) error {
	return c.command(ctx, "POST", "nodes", fmt.Sprint(n), "promote")
}

// Demote takes a master's vote. The error is of code guard_failed if no healthy majority would be left.
func (c *Client) Demote(ctx context.Context, n crm.NodeID) error {
	return c.command(ctx, "POST", "nodes", fmt.Sprint(n), "demote")
}

// Autopilot returns how the masters are. Any of them answers while one leads.
func (c *Client) Autopilot(ctx context.Context) (s api.AutopilotState, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("raft", "autopilot", "state")}, &s)
	return s, err
}

// AutopilotPolicy returns the policy as the master knows it, also without a leader.
func (c *Client) AutopilotPolicy(ctx context.Context) (p api.AutopilotPolicy, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("raft", "autopilot")}, &p)
	return p, err
}

// SetAutopilotPolicy changes members of the policy, named as in its JSON, and returns the whole.
func (c *Client) SetAutopilotPolicy(ctx context.Context, changes map[string]any) (p api.AutopilotPolicy, err error) {
	_, err = c.do(ctx, request{method: "PATCH", path: path("raft", "autopilot"), body: changes}, &p)
	return p, err
}

// Upgrade returns which version is active and which the nodes know. Ask a master.
func (c *Client) Upgrade(ctx context.Context) (s upgrade.Status, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("raft", "upgrade")}, &s)
	if crm.CodeOf(err) == crm.CodeInvalid { // it takes the path for that of a record
		err = &crm.Error{Code: crm.CodeNotFound, Op: "ask for versions", Item: c.BaseURL, Message: "this node runs a release that does not tell; ask a master that has the new program"}
	}
	return s, err
}

// HoldUpgrade says whether the master that is asked wants upgrades finalized by hand only.
func (c *Client) HoldUpgrade(ctx context.Context, on bool) error {
	if on {
		return c.command(ctx, "POST", "raft", "upgrade", "hold")
	}
	return c.command(ctx, "DELETE", "raft", "upgrade", "hold")
}

// FinalizeUpgrade activates the version that all masters know. The error is of code guard_failed if one is behind or away.
func (c *Client) FinalizeUpgrade(ctx context.Context) error {
	return c.command(ctx, "POST", "raft", "upgrade", "finalize")
}

// Gossip returns what the node knows by gossip.
func (c *Client) Gossip(ctx context.Context) (g api.Gossip, err error) {
	_, err = c.do(ctx, request{method: "GET", path: path("status", "gossip")}, &g)
	return g, err
}

// RotateGossipKey has a master make a new key of gossip. The error is of code guard_failed while one is on its way.
func (c *Client) RotateGossipKey(ctx context.Context) error {
	return c.command(ctx, "POST", "status", "gossip", "rotate")
}

// Certificates returns that of the CA and those of the node.
func (c *Client) Certificates(ctx context.Context) ([]api.Certificate, error) {
	return items[api.Certificate](ctx, c, request{method: "GET", path: path("status", "certificates")})
}

// RotateCertificate gets the node a new certificate for its key. A replica has to reach a master for it.
func (c *Client) RotateCertificate(ctx context.Context) error {
	return c.command(ctx, "POST", "status", "certificates", "rotate")
}

// Profile returns a profile in the format of pprof: goroutine, heap, or cpu over a time of at most [MaxProfile].
func (c *Client) Profile(ctx context.Context, kind string, d time.Duration) ([]byte, error) {
	return c.verbatim(ctx, request{method: "GET", path: path("status", "profile"), query: url.Values{"kind": {kind}, "duration": {d.String()}}})
}

// Scrape returns the node's metrics in the text format of Prometheus.
func (c *Client) Scrape(ctx context.Context) ([]byte, error) {
	return c.verbatim(ctx, request{method: "GET", path: "/metrics"})
}

func (c *Client) command(ctx context.Context, method string, parts ...string) error {
	_, err := c.do(ctx, request{method: method, path: path(parts...)}, nil)
	return err
}

func (c *Client) verbatim(ctx context.Context, q request) ([]byte, error) {
	resp, err := c.open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
}
