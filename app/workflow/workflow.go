// Package workflow runs the steps that an administrator has defined when a record changes, a time comes or a user presses
// a button. A run is a job of package queue. Each step is one edit that changes the records and advances the run, so it
// takes effect exactly once.
//
// See docs/internals/design/0040-workflows.md.
package workflow

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A workflow is a record of the entity crm.EntityWorkflow.
type workflow struct{ *crm.Record }

func (w workflow) name() string  { return w.Value(crm.WorkflowName).Str() }
func (w workflow) version() int  { return int(w.Value(crm.WorkflowVersion).Int()) }
func (w workflow) enabled() bool { return w.Value(crm.WorkflowDisabled).IsNull() }

// actorOf returns the actor of a workflow's edits. It needs no authorization.
func actorOf(name string) string { return crm.WorkflowActorPrefix + name }

func (w workflow) toAPI() api.Workflow {
	return api.Workflow{WorkflowVersion: versionOf(w.Record), Disabled: w.Value(crm.WorkflowDisabled).Str()}
}

// requireUnchanged makes req fail if the workflow has been saved, enabled or disabled since it was read.
func (w workflow) requireUnchanged(req *crm.Request) {
	for _, f := range []crm.FieldID{crm.WorkflowVersion, crm.WorkflowDisabled} {
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardEquals, Entity: w.Entity, Record: w.ID, Field: f, Value: w.Value(f)})
	}
}

// versionOf decodes a workflow or one of its versions.
func versionOf(r *crm.Record) api.WorkflowVersion {
	cell := r.Cell(crm.WorkflowDefinition)
	out := api.WorkflowVersion{Version: int(r.Value(crm.WorkflowVersion).Int()), SavedAt: cell.Stamp.HLC.Time(), SavedBy: cell.Stamp.Actor}
	_ = json.Unmarshal([]byte(cell.Value.Str()), &out.Definition) // Save encoded it
	return out
}

func stateID(workflow crm.RecordID) crm.RecordID { return workflow.Derive("state") }

func versionID(workflow crm.RecordID, n int) crm.RecordID {
	return workflow.Derive("version " + strconv.Itoa(n))
}

// readLive returns a record of a workflow entity. The error has crm.CodeNotFound if it is missing or deleted.
func readLive(rd *store.Reader, e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	r, err := rd.Record(e, id)
	if err == nil && (r == nil || r.Deleted) {
		return nil, &crm.Error{Code: crm.CodeNotFound, Message: "no such " + strings.ToLower(rd.Schema().EntityByID(e).Label) + "; it may have been removed"}
	}
	return r, err
}

func readWorkflow(rd *store.Reader, id crm.RecordID) (workflow, error) {
	r, err := readLive(rd, crm.EntityWorkflow, id)
	return workflow{r}, err
}

func findWorkflow(rd *store.Reader, name string) (workflow, error) {
	e := rd.Schema().EntityByID(crm.EntityWorkflow)
	id, ok, err := rd.Lookup(e, e.FieldByID(crm.WorkflowName), crm.TextValue(name))
	if !ok {
		const message = "no such workflow; run `tradepost workflow list`"
		return workflow{}, cmp.Or(err, error(&crm.Error{Code: crm.CodeNotFound, Item: app.Truncate(name), Message: message}))
	}
	return readWorkflow(rd, id)
}

// allWorkflows returns the workflows, sorted by name.
func allWorkflows(rd *store.Reader) (out []workflow, err error) {
	for r, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityWorkflow)) {
		if err != nil {
			return nil, err
		}
		out = append(out, workflow{r})
	}
	slices.SortFunc(out, func(a, b workflow) int { return strings.Compare(a.name(), b.name()) })
	return out, nil
}

// AnyEnabled reports whether a workflow is enabled. rd must not be scoped to a caller.
func AnyEnabled(rd *store.Reader) (bool, error) {
	all, err := allWorkflows(rd)
	return slices.ContainsFunc(all, workflow.enabled), err
}

type programCacheKey struct{}

// programOf compiles a workflow or one of its versions, once per schema.
func programOf(schema *crm.Schema, r *crm.Record) (*program, error) {
	cache := schema.Compiled(programCacheKey{}, func(*crm.Schema) any { return new(sync.Map) }).(*sync.Map)
	text := r.Value(crm.WorkflowDefinition).Str()
	if p, ok := cache.Load(text); ok {
		return p.(*program), nil
	}
	p, err := compile(schema, versionOf(r).Definition)
	if err == nil {
		cache.Store(strings.Clone(text), p)
	}
	return p, err
}
