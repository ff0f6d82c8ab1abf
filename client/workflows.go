package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/tradepost-crm/tradepost/client/api"
)

// Workflows manages workflow definitions. The client must be an administrator's, at a master.
type Workflows struct{ c *Client }

// Workflows returns the operations on workflow definitions.
func (c *Client) Workflows() Workflows { return Workflows{c} }

// List returns the workflows, sorted by name.
func (w Workflows) List(ctx context.Context) ([]api.Workflow, error) {
	out, err := fetch[api.Items[api.Workflow]](ctx, w.c, request{method: "GET", path: path("workflows")})
	return out.Items, err
}

// Templates returns the built-in definitions.
func (w Workflows) Templates(ctx context.Context) ([]api.WorkflowDefinition, error) {
	out, err := fetch[api.Items[api.WorkflowDefinition]](ctx, w.c, request{method: "GET", path: path("workflow-templates")})
	return out.Items, err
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
	out, err := fetch[api.Items[api.WorkflowVersion]](ctx, w.c, request{method: "GET", path: path("workflows", name, "versions")})
	return out.Items, err
}

// DryRun returns what a definition would do to a record.
func (w Workflows) DryRun(ctx context.Context, in api.WorkflowDryRun) (api.WorkflowDryRunResult, error) {
	return fetch[api.WorkflowDryRunResult](ctx, w.c, request{method: "POST", path: path("workflow-runs", "dry-run"), body: in})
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

// WorkflowRuns starts and inspects runs. List and Stop are for administrators at a master.
type WorkflowRuns struct{ c *Client }

// WorkflowRuns returns the operations on workflow runs.
func (c *Client) WorkflowRuns() WorkflowRuns { return WorkflowRuns{c} }

// List returns up to 50 runs of a workflow, latest first. state is active, done, failed, stopped, or "" for all.
func (w WorkflowRuns) List(ctx context.Context, name, state, cursor string) (api.WorkflowRunList, error) {
	params := url.Values{"state": {state}, "cursor": {cursor}}
	return fetch[api.WorkflowRunList](ctx, w.c, request{method: "GET", path: path("workflows", name, "runs"), query: params})
}

// ForRecord returns the buttons and the latest runs of a record.
func (w WorkflowRuns) ForRecord(ctx context.Context, entity, id string) (api.RecordWorkflows, error) {
	return fetch[api.RecordWorkflows](ctx, w.c, request{method: "GET", path: path("workflow-runs"), query: url.Values{"entity": {entity}, "record": {id}}})
}

// Start presses a workflow's button on a record. The run starts when the masters receive the request.
func (w WorkflowRuns) Start(ctx context.Context, name, record string) error {
	return w.c.Do(ctx, "POST", path("workflows", name, "start"), api.WorkflowStart{Record: record}, nil)
}

// Decide answers the approval request of a run. The error has crm.CodeConflict if the values have changed.
func (w WorkflowRuns) Decide(ctx context.Context, run string, decision api.WorkflowDecision) error {
	return w.c.Do(ctx, "POST", path("workflow-runs", run, "decision"), decision, nil)
}

// Stop stops a run.
func (w WorkflowRuns) Stop(ctx context.Context, run string) error {
	return w.c.Do(ctx, "POST", path("workflow-runs", run, "stop"), nil, nil)
}
