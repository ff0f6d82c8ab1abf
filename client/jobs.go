package client

import (
	"context"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Jobs manages the node's imports and mass updates.
type Jobs struct{ c *Client }

// List returns the jobs of the node, newest first.
func (j Jobs) List(ctx context.Context) ([]api.Job, error) {
	return getItems[api.Job](ctx, j.c, request{method: "GET", path: path("jobs")})
}

// Await waits until a job is no longer active or the timeout expires, and returns the job.
func (j Jobs) Await(ctx context.Context, id int, timeout time.Duration) (api.Job, error) {
	q := request{method: "GET", path: path("jobs", strconv.Itoa(id)), query: url.Values{"timeout": {timeout.String()}}}
	return fetch[api.Job](ctx, j.c, q)
}

// Control applies an action to a job: "cancel", "resume" or "undo".
func (j Jobs) Control(ctx context.Context, id int, action string) (api.Job, error) {
	q := request{method: "POST", idempotent: action != "cancel", path: path("jobs", strconv.Itoa(id), action)}
	return fetch[api.Job](ctx, j.c, q)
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
