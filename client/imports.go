package client

import (
	"context"
	"io"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Imports imports records from files. Each import is a job; see [Jobs].
type Imports struct{ c *Client }

// Upload uploads a file to import and returns its job. name is the file name, which helps to detect the
// format.
func (im Imports) Upload(ctx context.Context, name string, file io.Reader) (api.Job, error) {
	q := request{method: "POST", path: path("jobs"), query: url.Values{"name": {name}}, body: file}
	return fetch[api.Job](ctx, im.c.withoutTimeout(), q)
}

// Analyze analyzes an uploaded file and returns how its columns map to fields.
func (im Imports) Analyze(ctx context.Context, id int, spec api.ImportSpec) (api.FileProfile, error) {
	q := request{method: "POST", path: path("jobs", strconv.Itoa(id), "analyze"), body: spec}
	return fetch[api.FileProfile](ctx, im.c.withoutTimeout(), q)
}

// Plan returns what importing an uploaded archive would do. The spec has no entity.
func (im Imports) Plan(ctx context.Context, id int, spec api.ImportSpec) (api.ImportPlan, error) {
	q := request{method: "POST", path: path("jobs", strconv.Itoa(id), "plan"), body: spec}
	return fetch[api.ImportPlan](ctx, im.c.withoutTimeout(), q)
}

// Preview returns the expected outcome of the first rows of a job's file. It changes nothing.
func (im Imports) Preview(ctx context.Context, id int, spec api.ImportSpec) (api.ImportPreview, error) {
	q := request{method: "POST", path: path("jobs", strconv.Itoa(id), "preview"), body: spec}
	return fetch[api.ImportPreview](ctx, im.c.withoutTimeout(), q)
}

// Start starts importing the file of job id. A dry run only counts how many rows would be created,
// updated and so on.
func (im Imports) Start(ctx context.Context, id int, spec api.ImportSpec, dryRun bool) (api.Job, error) {
	body := struct {
		api.ImportSpec
		DryRun bool `json:"dry_run"`
	}{spec, dryRun}
	q := request{method: "POST", idempotent: true, path: path("jobs", strconv.Itoa(id), "start"), body: body}
	return fetch[api.Job](ctx, im.c.withoutTimeout(), q)
}

// List returns all imports in the list of jobs, newest first.
func (im Imports) List(ctx context.Context) (imports []api.Job, err error) {
	for q := (JobQuery{Kind: api.JobKindImport}); ; {
		page, err := im.c.Jobs().List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, job := range page.Items {
			if job.Bulk != nil {
				imports = append(imports, *job.Bulk)
			}
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return imports, nil
		}
	}
}
