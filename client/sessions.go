package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Sessions manages the sign-in sessions at the node.
type Sessions struct{ c *Client }

// List returns an actor's sessions at the node, or all sessions if actor is "".
func (s Sessions) List(ctx context.Context, actor string) ([]api.Session, error) {
	q := request{method: "GET", path: path("sessions")}
	if actor != "" {
		q.query = url.Values{"actor": {actor}}
	}
	var out struct{ Items []api.Session }
	_, err := s.c.do(ctx, q, &out)
	return out.Items, err
}

// Revoke revokes a session.
func (s Sessions) Revoke(ctx context.Context, id string) error {
	_, err := s.c.do(ctx, request{method: "DELETE", path: path("sessions", id)}, nil)
	return err
}
