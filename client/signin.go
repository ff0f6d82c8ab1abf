package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// SetPassword sets a user's password.
func (c *Client) SetPassword(ctx context.Context, user, password string) error {
	_, err := c.do(ctx, request{method: "POST", path: path("user", user, "password"), body: map[string]string{"password": password}}, nil)
	return err
}

// Invite creates an invitation for a user to set a password. resetCredentials also removes the user's
// existing credentials. With sendEmail, the node emails the link to the user.
func (c *Client) Invite(ctx context.Context, user string, resetCredentials, sendEmail bool) (api.Invitation, error) {
	var out api.Invitation
	body := map[string]bool{"reset_credentials": resetCredentials, "send_email": sendEmail}
	_, err := c.do(ctx, request{method: "POST", path: path("user", user, "invitation"), body: body}, &out)
	return out, err
}

// InviteCustomer invites a contact to the portal.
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

// Sessions returns an actor's sessions at the node, or all sessions if actor is "".
func (c *Client) Sessions(ctx context.Context, actor string) ([]api.Session, error) {
	q := request{method: "GET", path: path("sessions")}
	if actor != "" {
		q.query = url.Values{"actor": {actor}}
	}
	var out struct{ Items []api.Session }
	_, err := c.do(ctx, q, &out)
	return out.Items, err
}

// EndSession revokes a session.
func (c *Client) EndSession(ctx context.Context, id string) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("sessions", id)}, nil)
	return err
}
