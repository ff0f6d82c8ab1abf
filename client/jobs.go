package client

import (
	"context"
	"io"
	"net/url"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// patient returns a client whose requests last as long as their context: what travels
// is a file.
func (c *Client) patient() *Client {
	p := *c
	if c.HTTP != nil && c.HTTP.Timeout > 0 {
		h := *c.HTTP
		h.Timeout = 0
		p.HTTP = &h
	}
	return &p
}

// Upload gives the node a file to import. Its name tells the format.
func (c *Client) Upload(ctx context.Context, name string, file io.Reader) (api.Job, error) {
	return c.patient().job(ctx, request{method: "POST", path: path("jobs"), query: url.Values{"name": {name}}, body: file})
}

func (c *Client) job(ctx context.Context, q request) (out api.Job, err error) {
	_, err = c.do(ctx, q, &out)
	return out, err
}

// Jobs returns the jobs of the node, newest first.
func (c *Client) Jobs(ctx context.Context) ([]api.Job, error) {
	return items[api.Job](ctx, c, request{method: "GET", path: path("jobs")})
}

// Job returns a job when it no longer goes on by itself, or patience ends.
func (c *Client) Job(ctx context.Context, id int, patience time.Duration) (api.Job, error) {
	return c.job(ctx, request{method: "GET", path: path("jobs", strconv.Itoa(id)), query: url.Values{"timeout": {patience.String()}}})
}

// Survey reads an uploaded file and says what would go where.
func (c *Client) Survey(ctx context.Context, id int, spec api.ImportSpec) (out api.FileProfile, err error) {
	_, err = c.patient().do(ctx, request{method: "POST", path: path("jobs", strconv.Itoa(id), "survey"), body: spec}, &out)
	return out, err
}

// Import has an uploaded file imported, or only counted what that would do.
func (c *Client) Import(ctx context.Context, id int, spec api.ImportSpec, dry bool) (api.Job, error) {
	body := struct {
		api.ImportSpec
		DryRun bool `json:"dry_run"`
	}{spec, dry}
	return c.patient().job(ctx, request{method: "POST", idempotent: true, path: path("jobs", strconv.Itoa(id), "start"), body: body})
}

// TurnJob has a job do what the action says: cancel, resume or undo.
func (c *Client) TurnJob(ctx context.Context, id int, action string) (api.Job, error) {
	return c.job(ctx, request{method: "POST", idempotent: action != "cancel", path: path("jobs", strconv.Itoa(id), action)})
}

// RemoveJob forgets a job that does not run.
func (c *Client) RemoveJob(ctx context.Context, id int) error {
	_, err := c.do(ctx, request{method: "DELETE", path: path("jobs", strconv.Itoa(id))}, nil)
	return err
}

// FailedRows copies the rows of a job that failed, as CSV.
func (c *Client) FailedRows(ctx context.Context, id int, w io.Writer) error {
	resp, err := c.patient().open(ctx, request{method: "GET", path: path("jobs", strconv.Itoa(id), "failed")})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}
