package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// A JobQueue manages the masters' job queue, or a branch's own imports and mass updates. The client must be an administrator's.
type JobQueue struct{ c *Client }

// A JobQuery selects a page of queued jobs.
type JobQuery struct {
	State  api.QueuedJobState // "": all
	Kind   string             // such as "report"; "": all
	Cursor string             // Next of the previous page
}

func (q JobQuery) values() url.Values {
	return url.Values{"state": {string(q.State)}, "kind": {q.Kind}, "cursor": {q.Cursor}}
}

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
