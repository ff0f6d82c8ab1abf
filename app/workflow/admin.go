package workflow

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/webhook"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

const maxWorkflows = 100

// ByName is the input of a use case about one workflow.
type ByName struct {
	Name string `path:"name" doc:"Name of the workflow"`
}

// Input is the input of a use case about one workflow that has a body.
type Input[B any] struct {
	ByName
	Body B
}

func (in ByName) read(ctx context.Context, c *app.Call, fn func(*store.Reader, workflow) error) error {
	return queue.Read(ctx, c, func(rd *store.Reader) error {
		w, err := findWorkflow(rd, in.Name)
		if err != nil {
			return err
		}
		return fn(rd, w)
	})
}

func (in ByName) edit(ctx context.Context, c *app.Call, intent string, build func(*store.Reader, *crm.Request, workflow) error) error {
	c.EditLabel = in.Name
	return queue.EditCurrent(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
		w, err := findWorkflow(rd, in.Name)
		if err != nil {
			return err
		}
		return build(rd, req, w)
	})
}

// List returns the workflows, sorted by name. Like the other use cases in this file, it is for administrators.
func List(ctx context.Context, c *app.Call, _ app.None) (out api.Items[api.Workflow], err error) {
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		all, err := allWorkflows(rd)
		for _, w := range all {
			out.Items = append(out.Items, w.toAPI())
		}
		return err
	})
	return out, err
}

// Get returns a workflow.
func Get(ctx context.Context, c *app.Call, in ByName) (out api.Workflow, err error) {
	err = in.read(ctx, c, func(_ *store.Reader, w workflow) error { out = w.toAPI(); return nil })
	return out, err
}

// Versions returns the latest 100 versions of a workflow, latest first.
func Versions(ctx context.Context, c *app.Call, in ByName) (out api.Items[api.WorkflowVersion], err error) {
	err = in.read(ctx, c, func(rd *store.Reader, w workflow) error {
		for n := w.version(); n > max(0, w.version()-100); n-- {
			r, err := readLive(rd, crm.EntityWorkflowVersion, versionID(w.ID, n))
			if err != nil {
				return err
			}
			out.Items = append(out.Items, versionOf(r))
		}
		return nil
	})
	return out, err
}

// ExportInput is the input of Export.
type ExportInput struct {
	ByName
	Version int `query:"version" doc:"Default: the current version"`
}

// Export returns a definition as YAML.
func Export(ctx context.Context, c *app.Call, in ExportInput) (out api.WorkflowSource, err error) {
	err = in.read(ctx, c, func(rd *store.Reader, w workflow) error {
		r, err := readLive(rd, crm.EntityWorkflowVersion, versionID(w.ID, cmp.Or(in.Version, w.version())))
		if err == nil {
			out.YAML, err = formatYAML(versionOf(r).Definition)
		}
		return err
	})
	return out, err
}

// Save creates a workflow or, if the definition differs, saves its next version. The error has crm.CodeInvalid, or
// crm.CodeConflict if the base version is not the current one.
func (e *Engine) Save(ctx context.Context, c *app.Call, in api.WorkflowSave) (api.Workflow, error) {
	d, err := definitionOf(in.WorkflowSource)
	if err != nil {
		return api.Workflow{}, err
	}
	c.EditLabel = d.Name
	err = queue.EditCurrent(ctx, c, "workflow.save", func(rd *store.Reader, req *crm.Request) error {
		w, p, err := e.validate(c, rd, d)
		if err != nil {
			return err
		}
		if w.Record == nil {
			return create(rd, req, c.App.NewID(), p, in.Enabled == nil || *in.Enabled, c.App.Now())
		}
		changed := string(queue.JSON(p.WorkflowDefinition)) != w.Value(crm.WorkflowDefinition).Str()
		if changed && in.BaseVersion != nil && *in.BaseVersion != w.version() {
			message := fmt.Sprintf("%s has saved version %d of a workflow with this name; load it, or use another name",
				w.toAPI().SavedBy, w.version())
			return &crm.Error{Code: crm.CodeConflict, Item: "name", Message: message}
		}
		return change(rd, req, w, p, *cmp.Or(in.Enabled, new(w.enabled())), c.App.Now())
	})
	if err != nil {
		return api.Workflow{}, err
	}
	return Get(ctx, c, ByName{d.Name})
}

// validate compiles a definition and checks what it refers to. It also returns the workflow of that name, which may have
// no record.
func (e *Engine) validate(c *app.Call, rd *store.Reader, d api.WorkflowDefinition) (workflow, *program, error) {
	w, err := findWorkflow(rd, d.Name)
	zone, zoneErr := c.App.Zone(rd, c.Caller)
	if err = cmp.Or(ignoreNotFound(err), zoneErr); err != nil {
		return w, nil, err
	}
	var old api.WorkflowDefinition
	if w.Record != nil {
		if old = versionOf(w.Record).Definition; old.Entity != d.Entity {
			return w, nil, app.Invalid("entity", "a workflow with this name exists for %s, and its entity cannot change; use another name", old.Entity)
		}
	}
	d.Trigger.TimeZone = cmp.Or(d.Trigger.TimeZone, old.Trigger.TimeZone, zone.String())
	p, err := compile(rd.Schema(), d)
	if err != nil {
		return w, nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(p.steps)) {
		if property, err := e.checkReferences(rd, p.steps[path]); err != nil {
			return w, nil, invalidAt("steps."+path+"."+property, err)
		}
	}
	return w, p, nil
}

func (e *Engine) checkReferences(rd *store.Reader, s *step) (property string, err error) {
	switch s.Type {
	case "webhook":
		return "webhook", webhook.CheckExists(rd, s.Webhook)
	case "email":
		if property, err := checkEmailReferences(rd, e.App.Env(), s); err != nil {
			return property, err
		}
	case "plugin":
		return "action", e.Plugins.CheckAction(rd, s.Plugin, s.Action, s.target)
	}
	for _, a := range s.set {
		if a.value.isConstant() {
			if err := checkConstant(rd, a); err != nil {
				return "set." + a.field.Name, err
			}
		}
	}
	for _, to := range s.to {
		if to.role != "" && !access.RoleExists(rd.Schema(), to.role) {
			return "to", fmt.Errorf("there is no role %q; run `tradepost role list`", app.Truncate(to.role))
		}
		if to.address != "" && s.Type != "email" {
			if user, err := userByEmail(rd, to.address); user == nil {
				return "to", cmp.Or(err, fmt.Errorf("no user has the address %s", to.address))
			}
		}
	}
	return "", nil
}

// checkConstant returns an error if the value of an assignment refers to a record that does not exist.
func checkConstant(rd *store.Reader, a assignment) error {
	v, err := (scope{rd: rd}).valueOf(a)
	switch {
	case err != nil:
	case v.Kind() == crm.Link:
		_, _, err = app.LiveRecord(rd, a.field.Target, v.Link())
	default:
		_, err = app.ResolveLookup(rd, a.field, v)
	}
	return err
}

func disabledValue(enabled bool) crm.Value {
	if enabled {
		return crm.Value{}
	}
	return crm.TextValue("an administrator disabled it")
}

// addVersion adds version n of a workflow to req, and returns its values.
func addVersion(req *crm.Request, id crm.RecordID, n int, p *program) queue.Values {
	v := queue.Values{crm.WorkflowVersion: crm.IntegerValue(int64(n)), crm.WorkflowDefinition: crm.TextValue(string(queue.JSON(p.WorkflowDefinition)))}
	req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityWorkflowVersion, versionID(id, n)))
	return v
}

func create(rd *store.Reader, req *crm.Request, id crm.RecordID, p *program, enabled bool, now time.Time) error {
	if n, err := rd.Count(crm.EntityWorkflow); err != nil || n >= maxWorkflows {
		return cmp.Or(err, app.Invalid("name", "there are already %d workflows, which is the limit; remove one first", maxWorkflows))
	}
	v := addVersion(req, id, 1, p)
	v[crm.WorkflowName], v[crm.WorkflowDisabled] = crm.TextValue(p.Name), disabledValue(enabled)
	end, err := rd.Events().End()
	req.Ops = append(req.Ops, v.Op(crm.OpCreate, crm.EntityWorkflow, id), cursorValues(end).Op(crm.OpCreate, crm.EntityWorkflowState, stateID(id)))
	return cmp.Or(err, queue.Activate(rd, req), queueScan(rd, req, id, p, now))
}

func change(rd *store.Reader, req *crm.Request, w workflow, p *program, enabled bool, now time.Time) error {
	old, v := versionOf(w.Record).Definition, queue.Values{}
	if !bytes.Equal(queue.JSON(old), queue.JSON(p.WorkflowDefinition)) {
		v = addVersion(req, w.ID, w.version()+1, p)
	}
	if enabled != w.enabled() {
		v[crm.WorkflowDisabled] = disabledValue(enabled)
	}
	if len(v) > 0 {
		queue.Update(rd, req, w.Record, v)
	}
	if !enabled || w.enabled() && bytes.Equal(queue.JSON(old.Trigger), queue.JSON(p.Trigger)) {
		return nil
	}
	if !w.enabled() {
		state, err := readLive(rd, crm.EntityWorkflowState, stateID(w.ID))
		end, endErr := rd.Events().End()
		if err = cmp.Or(err, endErr); err != nil {
			return err
		}
		queue.Update(rd, req, state, cursorValues(end))
	}
	return queueScan(rd, req, w.ID, p, now)
}

// Enable validates a workflow and lets future changes start it.
func (e *Engine) Enable(ctx context.Context, c *app.Call, in ByName) (api.Workflow, error) {
	err := in.edit(ctx, c, "workflow.enable", func(rd *store.Reader, req *crm.Request, w workflow) error {
		_, p, err := e.validate(c, rd, versionOf(w.Record).Definition)
		if err != nil {
			return err
		}
		return change(rd, req, w, p, true, c.App.Now())
	})
	if err != nil {
		return api.Workflow{}, err
	}
	return Get(ctx, c, in)
}

// Disable prevents new runs. Those that have started continue.
func Disable(ctx context.Context, c *app.Call, in ByName) (api.Workflow, error) {
	err := in.edit(ctx, c, "workflow.disable", func(rd *store.Reader, req *crm.Request, w workflow) error {
		if w.enabled() {
			queue.Update(rd, req, w.Record, queue.Values{crm.WorkflowDisabled: disabledValue(false)})
		}
		return nil
	})
	if err != nil {
		return api.Workflow{}, err
	}
	return Get(ctx, c, in)
}

// Stop disables a workflow and stops its active runs. Completed steps are not undone.
func Stop(ctx context.Context, c *app.Call, in ByName) (out api.WorkflowStopResult, err error) {
	_, err = Disable(ctx, c, in)
	for n := 1; n > 0 && err == nil; out.Stopped += n {
		err = in.edit(ctx, c, "workflow.stop", func(rd *store.Reader, req *crm.Request, w workflow) error {
			// The runner takes the earliest first, so this order rarely conflicts with it.
			page, err := queue.Find(rd, queue.Filter{Group: w.ID, Kind: kindRun, State: api.QueuedWaiting, Limit: opsPerEdit, LatestFirst: true})
			for n = 0; n < len(page.Records) && len(req.Ops) < opsPerEdit && err == nil; n++ {
				err = stop(rd, req, queue.Job{Record: page.Records[n]}, c.App.Now())
			}
			return err
		})
	}
	return out, err
}

// StopRun stops an active run, or takes a failed one off the list of failed jobs.
func StopRun(ctx context.Context, c *app.Call, in RunID) (app.None, error) {
	return app.None{}, queue.EditCurrent(ctx, c, "workflow.stop", func(rd *store.Reader, req *crm.Request) error {
		j, err := readRun(rd, in.Run)
		switch {
		case err != nil || j.State() == api.QueuedCanceled:
			return err
		case j.State() == api.QueuedDone:
			return app.Invalid(in.Run.String(), "the run is done, so it cannot be stopped")
		}
		return stop(rd, req, j, c.App.Now())
	})
}

// Cancelers returns, by kind of job, the functions that must replace queue.Cancel. A run has approval tasks to close.
func Cancelers() map[string]func(context.Context, *app.Call, crm.RecordID) error {
	cancelRun := func(ctx context.Context, c *app.Call, id crm.RecordID) error {
		_, err := StopRun(ctx, c, RunID{Run: id})
		return err
	}
	return map[string]func(context.Context, *app.Call, crm.RecordID) error{kindRun: cancelRun}
}

func stop(rd *store.Reader, req *crm.Request, j queue.Job, now time.Time) error {
	j.Update(rd, req, queue.InState(api.QueuedCanceled, now))
	return completeTasks(rd, req, j.ID, payloadOf[runState](j))
}

// Remove stops a workflow and deletes it with its versions, runs and approvals. If it fails partway, it can be repeated.
func Remove(ctx context.Context, c *app.Call, in ByName) (none app.None, err error) {
	var id crm.RecordID
	if _, err = Stop(ctx, c, in); err == nil {
		err = in.read(ctx, c, func(_ *store.Reader, w workflow) error { id = w.ID; return nil })
	}
	if err == nil {
		err = queue.DeleteGroup(ctx, c, id)
	}
	for more := true; more && err == nil; {
		err = in.edit(ctx, c, "workflow.delete", func(rd *store.Reader, req *crm.Request, w workflow) (err error) {
			remove := func(e crm.EntityID, id crm.RecordID) {
				r, readErr := readLive(rd, e, id)
				if err = cmp.Or(err, ignoreNotFound(readErr)); r != nil {
					queue.Delete(rd, req, r)
				}
			}
			for n := 1; n <= w.version() && len(req.Ops) < opsPerEdit; n++ {
				remove(crm.EntityWorkflowVersion, versionID(w.ID, n))
			}
			approvals := rd.Schema().EntityByID(crm.EntityWorkflowApproval)
			for r, readErr := range rd.Having(approvals, approvals.FieldByID(crm.ApprovalWorkflow), crm.TextValue(w.ID.String())) {
				if err = cmp.Or(err, readErr); err != nil || len(req.Ops) == opsPerEdit {
					break
				}
				queue.Delete(rd, req, r)
			}
			if more = len(req.Ops) == opsPerEdit; !more {
				remove(crm.EntityWorkflowState, stateID(w.ID))
				remove(crm.EntityWorkflow, w.ID)
			}
			w.requireUnchanged(req)
			return err
		})
	}
	return none, err
}
