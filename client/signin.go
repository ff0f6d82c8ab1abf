package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// SetPassword gives a user a new password.
func (c *Client) SetPassword(ctx context.Context, user, password string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("user", user, "password"), body: map[string]string{"password": password}}, nil)
	return err
}

// Invite lets a user set his first password; afresh: all else by which he proves who he is ends; mail: the
// node sends it to him.
func (c *Client) Invite(ctx context.Context, user string, afresh, mail bool) (api.Invitation, error) {
	var out api.Invitation
	_, err := c.do(ctx, request{method: "POST", path: path("user", user, "invitation"), body: map[string]bool{"afresh": afresh, "mail": mail}}, &out)
	return out, err
}

// InviteCustomer lets a contact use the portal.
func (c *Client) InviteCustomer(ctx context.Context, contact string) (api.Invitation, error) {
	var out api.Invitation
	_, err := c.do(ctx, request{method: "POST", path: path("contact", contact, "invitation"), body: struct{}{}}, &out)
	return out, err
}

// SignOut signs a user out at every node.
func (c *Client) SignOut(ctx context.Context, user string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("user", user, "sign-out")}, nil)
	return err
}

// Sessions returns who is signed in at the node; actor may be "" for all.
func (c *Client) Sessions(ctx context.Context, actor string) ([]api.SessionText, error) {
	q := request{method: "GET", path: path("sessions")}
	if actor != "" {
		q.query = url.Values{"actor": {actor}}
	}
	var out struct{ Items []api.SessionText }
	_, err := c.do(ctx, q, &out)
	return out.Items, err
}

// EndSession signs out who has the session.
func (c *Client) EndSession(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("sessions", id)}, nil)
	return err
}
