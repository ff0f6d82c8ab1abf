package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Company manages the company's settings. Changes need an administrator and a master.
type Company struct{ c *Client }

// Change applies all of a change, or none of it.
func (co Company) Change(ctx context.Context, in api.CompanyChange) (api.WriteResult, error) {
	return fetch[api.WriteResult](ctx, co.c, request{method: "PATCH", path: path("company-settings"), body: in})
}

// MailServer returns the settings for outgoing email.
func (co Company) MailServer(ctx context.Context) (api.MailServerStatus, error) {
	return fetch[api.MailServerStatus](ctx, co.c, request{method: "GET", path: path("mail-server")})
}

// SetMailServer replaces the settings for outgoing email.
func (co Company) SetMailServer(ctx context.Context, in api.MailServerInput) (api.MailServerStatus, error) {
	return fetch[api.MailServerStatus](ctx, co.c, request{method: "PUT", path: path("mail-server"), body: in})
}

// RemoveMailServer removes the SMTP server and its secrets.
func (co Company) RemoveMailServer(ctx context.Context) (api.MailServerStatus, error) {
	return fetch[api.MailServerStatus](ctx, co.c, request{method: "DELETE", path: path("mail-server")})
}
