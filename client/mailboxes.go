package client

import (
	"context"
	"fmt"
	"iter"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Mailboxes manages mailboxes. At a connected branch, users manage their own. List, Held, Accept and Dismiss work offline.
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

// Held lists the held_email records of a mailbox, or of all if address is empty, latest first. It leaves out those that were
// stored since and, unless withDismissed is set, those that need no action.
func (m Mailboxes) Held(ctx context.Context, address string, withDismissed bool) iter.Seq2[api.Record, error] {
	filter := `status in ["held", "accepted"]`
	if withDismissed {
		filter = `status != "stored"`
	}
	if address != "" {
		filter += fmt.Sprintf(" && mailbox == %q", address)
	}
	return m.c.Records().List(ctx, "held_email", Query{Filter: filter, Sort: "-at"})
}

// Accept asks the masters to store a held email. Its status then becomes "stored", or "held" if they still cannot.
func (m Mailboxes) Accept(ctx context.Context, id string) error {
	return m.setStatus(ctx, id, "accepted")
}

// Dismiss marks a held email as needing no action. It can still be accepted.
func (m Mailboxes) Dismiss(ctx context.Context, id string) error {
	return m.setStatus(ctx, id, "dismissed")
}

func (m Mailboxes) setStatus(ctx context.Context, id, status string) error {
	_, err := m.c.Records().Patch(ctx, "held_email", id, "", api.Fields{field.Status: status}, 0)
	return err
}

// Get returns a mailbox that the caller manages, with its connection.
func (m Mailboxes) Get(ctx context.Context, address string) (api.Mailbox, error) {
	return fetch[api.Mailbox](ctx, m.c, request{method: "GET", path: path("mailboxes", address)})
}

// Authorize returns the provider's page on which the user allows access to a mailbox.
func (m Mailboxes) Authorize(ctx context.Context, in api.MailboxAuthorization) (api.MailboxRedirect, error) {
	return fetch[api.MailboxRedirect](ctx, m.c, request{method: "POST", path: path("mailboxes", "authorize"), body: in})
}

// Connect finishes what Authorize started.
func (m Mailboxes) Connect(ctx context.Context, in api.MailboxGrant) (api.Mailbox, error) {
	return fetch[api.Mailbox](ctx, m.c, request{method: "POST", path: path("mailboxes", "connect"), body: in})
}

// Providers returns the registered providers.
func (m Mailboxes) Providers(ctx context.Context) ([]api.MailProvider, error) {
	return getItems[api.MailProvider](ctx, m.c, request{method: "GET", path: path("mail-providers")})
}

// SetProvider registers "google" or "microsoft", or replaces the registration. It needs a master.
func (m Mailboxes) SetProvider(ctx context.Context, name string, in api.MailProviderInput) (api.MailProvider, error) {
	return fetch[api.MailProvider](ctx, m.c, request{method: "PUT", path: path("mail-providers", name), body: in})
}

// RemoveProvider removes a registration that no mailbox uses. It needs a master.
func (m Mailboxes) RemoveProvider(ctx context.Context, name string) error {
	return m.c.Do(ctx, "DELETE", path("mail-providers", name), nil, nil)
}
