package client

import (
	"context"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// withoutTimeout returns a client whose requests are limited only by their context, for file transfers.
func (c *Client) withoutTimeout() *Client {
	clone := *c
	if c.HTTP != nil && c.HTTP.Timeout > 0 {
		h := *c.HTTP
		h.Timeout = 0
		clone.HTTP = &h
	}
	return &clone
}

// Upload uploads a file to import and returns its job. name is the file name, which helps to detect the
// format.
func (c *Client) Upload(ctx context.Context, name string, file io.Reader) (api.Job, error) {
	return c.withoutTimeout().doJobRequest(ctx, request{method: "POST", path: path("jobs"), query: url.Values{"name": {name}}, body: file})
}

func (c *Client) doJobRequest(ctx context.Context, q request) (out api.Job, err error) {
	_, err = c.do(ctx, q, &out)
	return out, err
}

// Jobs returns the jobs of the node, newest first.
func (c *Client) Jobs(ctx context.Context) ([]api.Job, error) {
	return getItems[api.Job](ctx, c, request{method: "GET", path: path("jobs")})
}

// Job waits until a job is no longer active or the timeout expires, and returns the job.
func (c *Client) Job(ctx context.Context, id int, timeout time.Duration) (api.Job, error) {
	return c.doJobRequest(ctx, request{method: "GET", path: path("jobs", strconv.Itoa(id)), query: url.Values{"timeout": {timeout.String()}}})
}

// AnalyzeImport analyzes an uploaded file and returns how its columns map to fields.
func (c *Client) AnalyzeImport(ctx context.Context, id int, spec api.ImportSpec) (out api.FileProfile, err error) {
	_, err = c.withoutTimeout().do(ctx, request{method: "POST", path: path("jobs", strconv.Itoa(id), "analyze"), body: spec}, &out)
	return out, err
}

// PlanImport returns what importing an uploaded archive would do. The spec has no entity.
func (c *Client) PlanImport(ctx context.Context, id int, spec api.ImportSpec) (api.ImportPlan, error) {
	return fetch[api.ImportPlan](ctx, c.withoutTimeout(), request{method: "POST", path: path("jobs", strconv.Itoa(id), "plan"), body: spec})
}

// Import starts importing the file of job id. A dry run only counts how many rows would be created,
// updated and so on.
func (c *Client) Import(ctx context.Context, id int, spec api.ImportSpec, dryRun bool) (api.Job, error) {
	body := struct {
		api.ImportSpec
		DryRun bool `json:"dry_run"`
	}{spec, dryRun}
	return c.withoutTimeout().doJobRequest(ctx, request{method: "POST", idempotent: true, path: path("jobs", strconv.Itoa(id), "start"), body: body})
}

// PreviewImport returns the expected outcome of the first rows of a job's file. It changes nothing.
func (c *Client) PreviewImport(ctx context.Context, id int, spec api.ImportSpec) (api.ImportPreview, error) {
	return fetch[api.ImportPreview](ctx, c.withoutTimeout(), request{method: "POST", path: path("jobs", strconv.Itoa(id), "preview"), body: spec})
}

// ControlJob applies an action to a job: "cancel", "resume" or "undo".
func (c *Client) ControlJob(ctx context.Context, id int, action string) (api.Job, error) {
	return c.doJobRequest(ctx, request{method: "POST", idempotent: action != "cancel", path: path("jobs", strconv.Itoa(id), action)})
}

// RemoveJob deletes a job that is not running.
func (c *Client) RemoveJob(ctx context.Context, id int) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("jobs", strconv.Itoa(id))}, nil)
	return err
}

// FailedRows writes a job's failed rows to w as CSV, or as a ZIP archive of CSV files if it imports an archive.
func (c *Client) FailedRows(ctx context.Context, id int, w io.Writer) error {
	resp, err := c.withoutTimeout().open(ctx, request{method: "GET", path: path("jobs", strconv.Itoa(id), "failed")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}
