package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Raft manages the masters' Raft configuration.
type Raft struct{ c *Client }

// Peers returns the servers in the Raft configuration.
func (r Raft) Peers(ctx context.Context) ([]api.Peer, error) {
	return getItems[api.Peer](ctx, r.c, request{method: "GET", path: path("raft", "peers")})
}

// TransferLeader transfers leadership to a server. If to is "", Raft chooses one.
func (r Raft) TransferLeader(ctx context.Context, to string) error {
	q := request{method: "POST", path: path("raft", "peers", "transfer"), body: map[string]string{"to": to}}
	_, err := r.c.do(ctx, q, nil)
	return err
}

// Autopilot returns the health of the masters. Any master can respond as long as there is a leader.
func (r Raft) Autopilot(ctx context.Context) (api.AutopilotState, error) {
	return fetch[api.AutopilotState](ctx, r.c, request{method: "GET", path: path("raft", "autopilot", "state")})
}

// AutopilotPolicy returns the responding master's copy of the autopilot policy. It works without a leader.
func (r Raft) AutopilotPolicy(ctx context.Context) (api.AutopilotPolicy, error) {
	return fetch[api.AutopilotPolicy](ctx, r.c, request{method: "GET", path: path("raft", "autopilot")})
}

// SetAutopilotPolicy updates policy settings, keyed by their JSON names, and returns the full policy.
func (r Raft) SetAutopilotPolicy(ctx context.Context, changes map[string]any) (api.AutopilotPolicy, error) {
	return fetch[api.AutopilotPolicy](ctx, r.c, request{method: "PATCH", path: path("raft", "autopilot"), body: changes})
}
