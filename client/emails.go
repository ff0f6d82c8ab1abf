package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Emails sends and reads email.
type Emails struct{ c *Client }

// Compose proposes an email about a record, or a reply if the record is an email. template may be empty.
func (e Emails) Compose(ctx context.Context, entity, record, template string) (api.EmailDraft, error) {
	params := url.Values{"entity": {entity}, "record": {record}, "template": {template}}
	return fetch[api.EmailDraft](ctx, e.c, request{method: "GET", path: path("emails", "compose"), query: params})
}

// ComposeForward proposes the forward of an email. template may be empty.
func (e Emails) ComposeForward(ctx context.Context, id, template string) (api.EmailDraft, error) {
	params := url.Values{"entity": {"activity"}, "record": {id}, "template": {template}, "forward": {"true"}}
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
