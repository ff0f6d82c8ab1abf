package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// RunID is the input of a use case about one run.
type RunID struct {
	Run crm.RecordID `path:"run" doc:"ID of the run"`
}

func noSuchRun(id crm.RecordID) error {
	return &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "no such run on this node; run `tradepost workflow history ENTITY ID`"}
}

func readRun(rd *store.Reader, id crm.RecordID) (j queue.Job, err error) {
	if j.Record, err = rd.Record(crm.EntityQueuedJob, id); j.Record == nil || j.Deleted || j.Kind() != kindRun {
		return j, cmp.Or(err, noSuchRun(id))
	}
	return j, nil
}

// isFailure reports whether err means that the node could not answer, rather than that the answer is no.
func isFailure(err error) bool {
	return slices.Contains([]crm.Code{crm.CodeInternal, crm.CodeCorrupt, crm.CodeUnavailable, crm.CodeTimeout}, crm.CodeOf(err))
}

// jobStates maps the states by which runs can be listed to those of their jobs.
var jobStates = map[string]api.QueuedJobState{
	"":        "",
	"active":  api.QueuedWaiting,
	"done":    api.QueuedDone,
	"failed":  api.QueuedFailed,
	"stopped": api.QueuedCanceled,
}

// RunsInput is the input of Runs.
type RunsInput struct {
	ByName
	State string `query:"state" doc:"active, done, failed or stopped"`
	records.Paging
}

// Runs returns a page of a workflow's runs, latest first. It is for administrators.
func Runs(ctx context.Context, c *app.Call, in RunsInput) (out api.WorkflowRunList, err error) {
	state, ok := jobStates[in.State]
	if !ok {
		return out, app.Invalid("state", "%q is not active, done, failed or stopped", app.Truncate(in.State))
	}
	err = in.read(ctx, c, func(rd *store.Reader, w workflow) error {
		v, viewerErr := viewerOf(c, rd)
		page, err := queue.Find(rd, queue.Filter{Group: w.ID, Kind: kindRun, State: state, Limit: in.Limit, Cursor: in.Cursor, LatestFirst: true})
		if err = cmp.Or(err, viewerErr); err == nil {
			out.Items, err = describeRuns(c, v, page.Records)
		}
		out.Next = page.Next
		return err
	})
	return out, err
}

// RecordInput is the input of ForRecord.
type RecordInput struct {
	Entity string `query:"entity" doc:"Entity of the record"`
	Record string `query:"record" doc:"ID of the record"`
}

// ForRecord returns the buttons and runs of a record that the caller may read. For an approval task, the runs include the
// one that created it.
func ForRecord(ctx context.Context, c *app.Call, in RecordInput) (out api.RecordWorkflows, err error) {
	id, err := app.ParseID("record", in.Record)
	if err != nil {
		return out, err
	}
	out.Buttons = []api.WorkflowButton{}
	var timers []api.WorkflowRun
	freshness, err := c.App.TrustedNode(c.Channel).Read(ctx, c.Consistency, func(rd *store.Reader) error {
		v, err := viewerOf(c, rd)
		if err != nil {
			return err
		}
		_, r, err := app.AnyRecord(v.scoped, in.Entity, id)
		if err != nil {
			return err
		}
		page, findErr := queue.Find(rd, queue.Filter{Subject: r.ID, Kind: kindRun, LatestFirst: true})
		if key, ok := strings.CutPrefix(rd.Row(r).Text(field.ExternalID), taskKeyPrefix); ok && r.Entity == catalog.Activity {
			if j, err := v.readRun(parseID(strings.Split(key, "/")[0])); err == nil {
				page.Records = append(page.Records, j.Record)
			} else if isFailure(err) {
				return err
			}
		}
		out.Runs, err = describeRuns(c, v, page.Records)
		if err == nil && !c.App.Env().Master {
			var triggered []api.WorkflowRun
			triggered, timers, err = expectedRuns(v, r.Ref())
			out.Runs = slices.Insert(out.Runs, 0, triggered...)
		}
		return cmp.Or(err, findErr, addButtons(v, r, &out))
	})
	if !c.App.Env().Master && !freshness.Connected {
		out.Runs = whileOffline(out.Runs, timers, freshness.AsOf)
	}
	if len(out.Runs) == 0 {
		c.MarkRoutine()
	}
	return out, err
}

// addButtons adds the buttons of a record. One that was pressed appears as a requested run instead.
func addButtons(v viewer, r *crm.Record, out *api.RecordWorkflows) error {
	all, err := allWorkflows(v.rd)
	pending, pendingErr := requestsFor(v.rd, r.ID)
	for _, w := range all {
		p, err := programOf(v.rd.Schema(), w.Record)
		if err != nil || p.entity.ID != r.Entity {
			continue
		}
		label := cmp.Or(p.Label, p.Name)
		if i := slices.IndexFunc(pending, func(q request) bool { return q.id(crm.RequestWorkflow) == w.ID && q.Value(crm.RequestRun).IsNull() }); i >= 0 {
			at := pending[i].Stamp.HLC.Time()
			out.Runs = slices.Insert(out.Runs, 0, api.WorkflowRun{ID: pending[i].runID().String(), Workflow: p.Name, Label: label, Version: w.version(),
				Entity: p.Entity, Record: r.ID.String(), State: "requested", StartedAt: at, Time: at})
		} else if err := v.checkButton(w, r.ID); err == nil {
			out.Buttons = append(out.Buttons, api.WorkflowButton{Workflow: p.Name, Label: label})
		} else if isFailure(err) && !errors.Is(err, rule.ErrCostLimit) { // one bad condition must not hide all buttons
			return err
		}
	}
	return cmp.Or(err, pendingErr)
}

// describeRuns converts runs to their API form, without those whose record the viewer may not read.
func describeRuns(c *app.Call, v viewer, jobs []*crm.Record) ([]api.WorkflowRun, error) {
	out := []api.WorkflowRun{}
	for _, rec := range jobs {
		run, err := describeRun(v, queue.Job{Record: rec})
		if err != nil {
			return nil, err
		}
		subject, _ := crm.SubjectOf(rec)
		if e, r, err := app.AnyRecord(v.scoped, run.Entity, subject.ID); err == nil {
			run.Record, run.Title = c.Disclose(e.Name, r.ID), e.TitleOf(r)
		} else if isFailure(err) {
			return nil, err
		} else if v.scoped.Restricted() {
			continue
		}
		if run.Approval != nil {
			for _, value := range run.Approval.Values {
				c.Disclose(value.Entity, parseID(value.Record))
			}
		}
		out = append(out, run)
	}
	return out, nil
}

func describeRun(v viewer, j queue.Job) (api.WorkflowRun, error) {
	state, job := payloadOf[runState](j), j.ToAPI()
	out := api.WorkflowRun{
		ID:        job.ID,
		Version:   state.Version,
		State:     string(job.State),
		StartedAt: j.Value(crm.FieldCreatedAt).Time(),
		Time:      job.Time,
		Steps:     state.Log,
		WaitsFor:  job.WaitsFor,
	}
	isHidden := func(name string) bool {
		entity, name, _ := strings.Cut(name, ".")
		e := v.scoped.Schema().Entity(entity)
		return e == nil || e.Field(name) == nil
	}
	for i, s := range out.Steps {
		var err error
		if out.Steps[i].Undelivered, err = countUndelivered(v.rd, j.ID, s); err != nil {
			return out, err
		}
		out.Steps[i].Kept, out.Steps[i].Replaced = slices.DeleteFunc(s.Kept, isHidden), slices.DeleteFunc(s.Replaced, isHidden)
	}
	w, err := readWorkflow(v.rd, j.Group())
	if err != nil {
		return out, ignoreNotFound(err)
	}
	d := versionOf(w.Record).Definition
	out.Workflow, out.Label, out.Entity = d.Name, cmp.Or(d.Label, d.Name), d.Entity
	if n := len(job.Attempts); n > 0 {
		last := job.Attempts[n-1]
		mayHaveValues := last.Node != 0 || strings.HasPrefix(last.Error, conditionFailed)
		if out.Error = last.Error; out.Error != "" && mayHaveValues && v.scoped.Restricted() {
			out.Error = "step " + state.Step + " failed; an administrator can see the cause"
		}
	}
	switch {
	case job.State == api.QueuedCanceled:
		out.State, out.StopReason = "stopped", state.StopReason
	case job.State != api.QueuedWaiting:
	case state.Approval != nil && state.Approval.Decision == "":
		return out, describeApproval(v, j, state, &out)
	case !job.Time.After(v.now):
		out.State = "running"
	}
	return out, nil
}

func describeApproval(v viewer, j queue.Job, state runState, out *api.WorkflowRun) error {
	subject, _ := crm.SubjectOf(j.Record)
	pending, err := requestsFor(v.rd, subject.ID)
	if err != nil || slices.ContainsFunc(pending, func(r request) bool { return r.id(crm.RequestRun) == j.ID }) {
		out.State = "requested"
		return err
	}
	x, err := v.approvalOf(j)
	if isFailure(err) {
		return err
	}
	if err != nil { // the record is deleted or the version is no longer valid, which the run reports when it continues
		return nil
	}
	out.State, out.Approval = "approval", &api.WorkflowApproval{Approvers: []string{}, CanDecide: slices.ContainsFunc(x.to, v.is)}
	for _, r := range x.to {
		name, err := v.scoped.Title(catalog.User, r.record.ID)
		if err != nil {
			return err
		}
		out.Approval.Approvers = append(out.Approval.Approvers, name)
	}
	user, err := userByEmail(v.rd, v.actor)
	if err != nil {
		return err
	}
	// The subject has the current values that the viewer may see. The task's could be outdated or edited.
	a := out.Approval
	if a.Subject, a.Body, err = renderFor(v.scoped, x.forReader(user), x.step); err != nil {
		return err
	}
	r, err := reviewOf(v, x)
	if a.Fingerprint = r.fingerprint; err == nil {
		a.Values, err = r.values(state.Since, x.program.Name)
	}
	return err
}
