package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Webhooks manages webhooks. The client must be an administrator's, at a master.
type Webhooks struct{ c *Client }

// List returns the webhooks without their secrets.
func (w Webhooks) List(ctx context.Context) ([]api.Webhook, error) {
	return getItems[api.Webhook](ctx, w.c, request{method: "GET", path: path("webhooks")})
}

// Create creates a webhook and returns it with its secret, which cannot be read again.
func (w Webhooks) Create(ctx context.Context, in api.NewWebhook) (api.Webhook, error) {
	return fetch[api.Webhook](ctx, w.c, request{method: "POST", path: path("webhooks"), body: in})
}

// Update changes, enables or disables a webhook.
func (w Webhooks) Update(ctx context.Context, name string, change api.WebhookChange) (api.Webhook, error) {
	return fetch[api.Webhook](ctx, w.c, request{method: "PATCH", path: path("webhooks", name), body: change})
}

// RotateSecret returns the webhook with a new secret. For 24 hours, requests are also signed with the previous one.
func (w Webhooks) RotateSecret(ctx context.Context, name string) (api.Webhook, error) {
	return fetch[api.Webhook](ctx, w.c, request{method: "POST", path: path("webhooks", name, "rotate-secret")})
}

// Remove deletes a webhook and its deliveries.
func (w Webhooks) Remove(ctx context.Context, name string) error {
	return w.c.Do(ctx, "DELETE", path("webhooks", name), nil, nil)
}

// Deliveries returns up to 50 deliveries of a webhook, latest first.
func (w Webhooks) Deliveries(ctx context.Context, name string, q JobQuery) (api.QueuedJobList, error) {
	call := request{method: "GET", path: path("webhooks", name, "deliveries"), query: q.values()}
	return fetch[api.QueuedJobList](ctx, w.c, call)
}

// Replay queues deliveries again, with their original IDs.
func (w Webhooks) Replay(ctx context.Context, name string, in api.WebhookReplay) (api.WebhookReplayResult, error) {
	q := request{method: "POST", path: path("webhooks", name, "replay"), body: in}
	return fetch[api.WebhookReplayResult](ctx, w.c, q)
}

// maxWebhookBytes limits the body that VerifyWebhook reads.
const maxWebhookBytes = 1 << 20

// VerifyWebhook reads the body of a webhook request and returns its payload. It fails unless the request is signed with
// the secret and its timestamp is within five minutes of now.
func VerifyWebhook(r *http.Request, secret string) (out api.WebhookPayload, err error) {
	if strings.TrimPrefix(secret, "whsec_") == "" { // anyone could sign with it
		return out, errors.New("the webhook secret is empty")
	}
	verifier, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		return out, err
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxWebhookBytes))
	if err == nil {
		err = verifier.Verify(body, r.Header)
	}
	if err == nil {
		err = json.Unmarshal(body, &out)
	}
	return out, err
}
