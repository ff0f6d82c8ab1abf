package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Users manages credentials. Create and edit users with [Records].
type Users struct{ c *Client }

// SetPassword sets a user's password.
func (u Users) SetPassword(ctx context.Context, user, password string) error {
	q := request{method: "POST", path: path("user", user, "password"), body: map[string]string{"password": password}}
	_, err := u.c.do(ctx, q, nil)
	return err
}

// Invite creates an invitation for a user to set a password. resetCredentials also removes the user's
// existing credentials. With sendEmail, the node emails the link to the user.
func (u Users) Invite(ctx context.Context, user string, resetCredentials, sendEmail bool) (api.Invitation, error) {
	body := map[string]bool{"reset_credentials": resetCredentials, "send_email": sendEmail}
	return fetch[api.Invitation](ctx, u.c, request{method: "POST", path: path("user", user, "invitation"), body: body})
}

// SignOut signs a user out at every node.
func (u Users) SignOut(ctx context.Context, user string) error {
	_, err := u.c.do(ctx, request{method: "POST", path: path("user", user, "sign-out")}, nil)
	return err
}

// CreateToken creates a token that authenticates a user or contact at this node.
func (u Users) CreateToken(ctx context.Context, entity, id string) (api.UserToken, error) {
	return fetch[api.UserToken](ctx, u.c, request{method: "POST", path: path(entity, id, "token")})
}

// RevokeToken revokes the token of a user or contact at this node.
func (u Users) RevokeToken(ctx context.Context, entity, id string) error {
	_, err := u.c.do(ctx, request{method: "DELETE", path: path(entity, id, "token")}, nil)
	return err
}

// Work counts a user's open work at this node. If to is the ID of another user, the items also have the mass updates
// that reassign it; run them with [MassUpdates.Start].
func (u Users) Work(ctx context.Context, user, to string) ([]api.HeldWork, error) {
	q := request{method: "GET", path: path("user", user, "work")}
	if to != "" {
		q.query = url.Values{"to": {to}}
	}
	out, err := fetch[api.Items[api.HeldWork]](ctx, u.c, q)
	return out.Items, err
}

// Delegation returns the roles and users that the caller may manage as a site manager. For an administrator, it returns
// the roles that can be delegated.
func (u Users) Delegation(ctx context.Context) (api.Delegation, error) {
	return fetch[api.Delegation](ctx, u.c, request{method: "GET", path: path("delegation")})
}
