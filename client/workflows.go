package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Workflows manages workflow definitions. The client must be an administrator's, at a master.
type Workflows struct{ c *Client }

// List returns the workflows, sorted by name.
func (w Workflows) List(ctx context.Context) ([]api.Workflow, error) {
	return getItems[api.Workflow](ctx, w.c, request{method: "GET", path: path("workflows")})
}

// Templates returns the built-in definitions.
func (w Workflows) Templates(ctx context.Context) ([]api.WorkflowDefinition, error) {
	return getItems[api.WorkflowDefinition](ctx, w.c, request{method: "GET", path: path("workflow-templates")})
}

// Save creates a workflow or, if the definition differs, saves its next version.
func (w Workflows) Save(ctx context.Context, in api.WorkflowSave) (api.Workflow, error) {
	return fetch[api.Workflow](ctx, w.c, request{method: "POST", path: path("workflows"), body: in})
}

// Export returns a version of a definition as YAML. Version 0 is the current one.
func (w Workflows) Export(ctx context.Context, name string, version int) (api.WorkflowSource, error) {
	params := url.Values{"version": {strconv.Itoa(version)}}
	return fetch[api.WorkflowSource](ctx, w.c, request{method: "GET", path: path("workflows", name, "yaml"), query: params})
}

// Versions returns the latest 100 versions, latest first.
func (w Workflows) Versions(ctx context.Context, name string) ([]api.WorkflowVersion, error) {
	return getItems[api.WorkflowVersion](ctx, w.c, request{method: "GET", path: path("workflows", name, "versions")})
}

// DryRun returns what a definition would do to a record.
func (w Workflows) DryRun(ctx context.Context, in api.WorkflowDryRun) (api.WorkflowDryRunResult, error) {
	q := request{method: "POST", path: path("workflow-runs", "dry-run"), body: in}
	return fetch[api.WorkflowDryRunResult](ctx, w.c, q)
}

// Enable lets future changes start a workflow.
func (w Workflows) Enable(ctx context.Context, name string) (api.Workflow, error) {
	return fetch[api.Workflow](ctx, w.c, request{method: "POST", path: path("workflows", name, "enable")})
}

// Disable prevents new runs. Those that have started continue.
func (w Workflows) Disable(ctx context.Context, name string) (api.Workflow, error) {
	return fetch[api.Workflow](ctx, w.c, request{method: "POST", path: path("workflows", name, "disable")})
}

// Stop disables a workflow and stops its runs.
func (w Workflows) Stop(ctx context.Context, name string) (api.WorkflowStopResult, error) {
	return fetch[api.WorkflowStopResult](ctx, w.c, request{method: "POST", path: path("workflows", name, "stop")})
}

// Remove deletes a workflow with its versions and runs.
func (w Workflows) Remove(ctx context.Context, name string) error {
	return w.c.Do(ctx, "DELETE", path("workflows", name), nil, nil)
}
