package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Emails sends and reads email.
type Emails struct{ c *Client }

// Emails returns the operations on email.
func (c *Client) Emails() Emails { return Emails{c} }

// Compose proposes an email about a record, or a reply if the record is an email. template may be empty.
func (e Emails) Compose(ctx context.Context, entity, record, template string) (api.EmailDraft, error) {
	params := url.Values{"entity": {entity}, "record": {record}, "template": {template}}
	return fetch[api.EmailDraft](ctx, e.c, request{method: "GET", path: path("emails", "compose"), query: params})
}

// Create puts an email on a timeline, and queues it unless it is a draft.
func (e Emails) Create(ctx context.Context, in api.NewEmail) (api.Email, error) {
	return fetch[api.Email](ctx, e.c, request{method: "POST", path: path("emails"), body: in})
}

// Get returns the email that an activity holds.
func (e Emails) Get(ctx context.Context, id string) (api.Email, error) {
	return fetch[api.Email](ctx, e.c, request{method: "GET", path: path("emails", id)})
}

// Send queues a draft, or an email that failed or whose outcome is unknown.
func (e Emails) Send(ctx context.Context, id string) (api.Email, error) {
	return fetch[api.Email](ctx, e.c, request{method: "POST", path: path("emails", id, "send")})
}

// Correct changes the recipients and the text of a draft or a failed email. It does not queue the email.
func (e Emails) Correct(ctx context.Context, id string, in api.EmailCorrection) (api.Email, error) {
	return fetch[api.Email](ctx, e.c, request{method: "PUT", path: path("emails", id), body: in})
}

// Cancel makes a queued email a draft again.
func (e Emails) Cancel(ctx context.Context, id string) (api.Email, error) {
	return fetch[api.Email](ctx, e.c, request{method: "POST", path: path("emails", id, "cancel")})
}

// Mailboxes manages mailboxes. All methods except List need a master.
type Mailboxes struct{ c *Client }

// Mailboxes returns the operations on mailboxes.
func (c *Client) Mailboxes() Mailboxes { return Mailboxes{c} }

// List returns the mailboxes that the caller can send from or manage.
func (m Mailboxes) List(ctx context.Context) ([]api.Mailbox, error) {
	out, err := fetch[api.Items[api.Mailbox]](ctx, m.c, request{method: "GET", path: path("mailboxes")})
	return out.Items, err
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
