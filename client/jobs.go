package client

import (
	"context"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Jobs manages background jobs. Only administrators see more than their own imports and mass updates. A method that
// takes a number applies only to those two kinds.
type Jobs struct{ c *Client }

// A JobQuery selects a page of jobs.
type JobQuery struct {
	State  api.QueuedJobState // "": all
	Kind   string             // such as "report"; "": all
	Cursor string             // Next of the previous page
}

func (q JobQuery) values() url.Values {
	return url.Values{"state": {string(q.State)}, "kind": {q.Kind}, "cursor": {q.Cursor}}
}

// List returns up to 50 jobs: imports and mass updates, and then the others, each latest first.
func (j Jobs) List(ctx context.Context, q JobQuery) (api.QueuedJobList, error) {
	return fetch[api.QueuedJobList](ctx, j.c, request{method: "GET", path: path("jobs"), query: q.values()})
}

// Status returns a job of any kind, as List does.
func (j Jobs) Status(ctx context.Context, id string) (api.QueuedJob, error) {
	return fetch[api.QueuedJob](ctx, j.c, request{method: "GET", path: path("jobs", id, "status")})
}

// Await waits until a job is no longer active or the timeout expires, and returns the job.
func (j Jobs) Await(ctx context.Context, id int, timeout time.Duration) (api.Job, error) {
	q := request{method: "GET", path: path("jobs", strconv.Itoa(id)), query: url.Values{"timeout": {timeout.String()}}}
	return fetch[api.Job](ctx, j.c, q)
}

// Cancel stops a job, or dismisses a failed one. Its changes remain.
func (j Jobs) Cancel(ctx context.Context, id string) error {
	return j.c.Do(ctx, "POST", path("jobs", id, "cancel"), nil, nil)
}

// Retry runs a job now and restarts its retry schedule. An import or mass update continues as its own user.
func (j Jobs) Retry(ctx context.Context, id string) error { return j.retry(ctx, id, nil) }

// TakeOver is like Retry, but the remaining edits are made as the caller.
func (j Jobs) TakeOver(ctx context.Context, id int) error {
	return j.retry(ctx, strconv.Itoa(id), url.Values{"take_over": {"true"}})
}

func (j Jobs) retry(ctx context.Context, id string, query url.Values) error {
	_, err := strconv.Atoi(id)
	keepsKeys := err == nil // only imports and mass updates recognize a repeated request
	_, err = j.c.do(ctx, request{method: "POST", idempotent: keepsKeys, path: path("jobs", id, "retry"), query: query}, nil)
	return err
}

// Undo queues the undo of an import.
func (j Jobs) Undo(ctx context.Context, id int) (api.Job, error) {
	return fetch[api.Job](ctx, j.c, request{method: "POST", idempotent: true, path: path("jobs", strconv.Itoa(id), "undo")})
}

// Remove deletes a job that is not running.
func (j Jobs) Remove(ctx context.Context, id int) error {
	_, err := j.c.do(ctx, request{method: "DELETE", path: path("jobs", strconv.Itoa(id))}, nil)
	return err
}

// FailedRows writes a job's failed rows to w as CSV, or as a ZIP archive of CSV files if it imports an archive.
func (j Jobs) FailedRows(ctx context.Context, id int, w io.Writer) error {
	resp, err := j.c.withoutTimeout().open(ctx, request{method: "GET", path: path("jobs", strconv.Itoa(id), "failed")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}

// QueueStatus returns the status of the queue.
func (j Jobs) QueueStatus(ctx context.Context) (api.QueueStatus, error) {
	return fetch[api.QueueStatus](ctx, j.c, request{method: "GET", path: path("job-queue")})
}

// PauseQueue stops starting outbound jobs.
func (j Jobs) PauseQueue(ctx context.Context) (api.QueueStatus, error) {
	return fetch[api.QueueStatus](ctx, j.c, request{method: "POST", path: path("job-queue", "pause")})
}

// ResumeQueue lets jobs run again after PauseQueue or a restore.
func (j Jobs) ResumeQueue(ctx context.Context) (api.QueueStatus, error) {
	return fetch[api.QueueStatus](ctx, j.c, request{method: "POST", path: path("job-queue", "resume")})
}
