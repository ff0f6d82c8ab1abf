package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/tradepost-crm/tradepost/client/api"
)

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

// Webhooks manages webhooks. The client must be an administrator's, at a master.
type Webhooks struct{ c *Client }

// Webhooks returns the operations on webhooks.
func (c *Client) Webhooks() Webhooks { return Webhooks{c} }

// fetch sends q and decodes the response.
func fetch[T any](ctx context.Context, c *Client, q request) (out T, err error) {
	_, err = c.do(ctx, q, &out)
	return out, err
}

// List returns the webhooks without their secrets.
func (w Webhooks) List(ctx context.Context) ([]api.Webhook, error) {
	out, err := fetch[api.Items[api.Webhook]](ctx, w.c, request{method: "GET", path: path("webhooks")})
	return out.Items, err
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
	return fetch[api.QueuedJobList](ctx, w.c, request{method: "GET", path: path("webhooks", name, "deliveries"), query: q.values()})
}

// Replay queues deliveries again, with their original IDs.
func (w Webhooks) Replay(ctx context.Context, name string, in api.WebhookReplay) (api.WebhookReplayResult, error) {
	return fetch[api.WebhookReplayResult](ctx, w.c, request{method: "POST", path: path("webhooks", name, "replay"), body: in})
}

// A JobQuery selects a page of queued jobs.
type JobQuery struct {
	State  api.QueuedJobState // "": all
	Kind   string             // such as "report"; "": all
	Cursor string             // Next of the previous page
}

func (q JobQuery) values() url.Values {
	return url.Values{"state": {string(q.State)}, "kind": {q.Kind}, "cursor": {q.Cursor}}
}

// A JobQueue manages the masters' job queue, or a branch's own imports and mass updates. The client must be an administrator's.
type JobQueue struct{ c *Client }

// JobQueue returns the operations on the job queue.
func (c *Client) JobQueue() JobQueue { return JobQueue{c} }

// Status returns the status of the queue.
func (j JobQueue) Status(ctx context.Context) (api.QueueStatus, error) {
	return fetch[api.QueueStatus](ctx, j.c, request{method: "GET", path: path("job-queue")})
}

// Pause stops starting jobs.
func (j JobQueue) Pause(ctx context.Context) (api.QueueStatus, error) {
	return fetch[api.QueueStatus](ctx, j.c, request{method: "POST", path: path("job-queue", "pause")})
}

// Resume lets jobs run again after Pause or a restore.
func (j JobQueue) Resume(ctx context.Context) (api.QueueStatus, error) {
	return fetch[api.QueueStatus](ctx, j.c, request{method: "POST", path: path("job-queue", "resume")})
}

// List returns up to 50 jobs, latest first.
func (j JobQueue) List(ctx context.Context, q JobQuery) (api.QueuedJobList, error) {
	return fetch[api.QueuedJobList](ctx, j.c, request{method: "GET", path: path("job-queue", "jobs"), query: q.values()})
}

// Retry makes a job due now and restarts its retry schedule.
func (j JobQueue) Retry(ctx context.Context, id string) error {
	return j.c.Do(ctx, "POST", path("job-queue", "jobs", id, "retry"), nil, nil)
}

// Cancel cancels a waiting or failed job.
func (j JobQueue) Cancel(ctx context.Context, id string) error {
	return j.c.Do(ctx, "POST", path("job-queue", "jobs", id, "cancel"), nil, nil)
}
