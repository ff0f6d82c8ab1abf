package client

import (
	"context"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Mailboxes manages mailboxes. All methods except List need a master.
type Mailboxes struct{ c *Client }

// List returns the mailboxes that the caller can send from or manage.
func (m Mailboxes) List(ctx context.Context) ([]api.Mailbox, error) {
	return getItems[api.Mailbox](ctx, m.c, request{method: "GET", path: path("mailboxes")})
}

// Create tests the connection and adds a mailbox.
func (m Mailboxes) Create(ctx context.Context, in api.MailboxInput) (api.Mailbox, error) {
	return fetch[api.Mailbox](ctx, m.c, request{method: "POST", path: path("mailboxes"), body: in})
}

// Update replaces the settings of the mailbox with the same address.
func (m Mailboxes) Update(ctx context.Context, in api.MailboxInput) (api.Mailbox, error) {
	return fetch[api.Mailbox](ctx, m.c, request{method: "PUT", path: path("mailboxes", in.Address), body: in})
}

// Resync reads a mailbox again from its start. No email is stored twice.
func (m Mailboxes) Resync(ctx context.Context, address string) (api.Mailbox, error) {
	return fetch[api.Mailbox](ctx, m.c, request{method: "POST", path: path("mailboxes", address, "resync")})
}

// Remove removes a mailbox and its credentials. Its email stays on the timelines.
func (m Mailboxes) Remove(ctx context.Context, address string) error {
	return m.c.Do(ctx, "DELETE", path("mailboxes", address), nil, nil)
}
