package client

import (
	"context"
	"net/url"

	"github.com/tradepost-crm/tradepost/client/api"
)

// WorkflowRuns starts and inspects runs. List and Stop are for administrators at a master.
type WorkflowRuns struct{ c *Client }

// List returns up to 50 runs of a workflow, latest first. state is active, done, failed, stopped, or "" for all.
func (w WorkflowRuns) List(ctx context.Context, name, state, cursor string) (api.WorkflowRunList, error) {
	params := url.Values{"state": {state}, "cursor": {cursor}}
	return fetch[api.WorkflowRunList](ctx, w.c, request{method: "GET", path: path("workflows", name, "runs"), query: params})
}

// ForRecord returns the buttons and the latest runs of a record.
func (w WorkflowRuns) ForRecord(ctx context.Context, entity, id string) (api.RecordWorkflows, error) {
	q := request{method: "GET", path: path("workflow-runs"), query: url.Values{"entity": {entity}, "record": {id}}}
	return fetch[api.RecordWorkflows](ctx, w.c, q)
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
