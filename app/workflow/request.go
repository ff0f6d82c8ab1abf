package workflow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/store"
)

// maxPendingRequests limits the requests for one record that the masters have yet to process.
const maxPendingRequests = 20

// parseID returns the zero ID, which no record has, for invalid text.
func parseID(text string) crm.RecordID {
	id, _ := crm.ParseRecordID(text)
	return id
}

// A request is a record of the entity crm.EntityWorkflowRequest. Any node may create one, so nothing in it is trusted.
type request struct{ *crm.Record }

func (r request) id(f crm.FieldID) crm.RecordID { return parseID(r.Value(f).Str()) }

func requestsFor(rd *store.Reader, record crm.RecordID) (out []request, err error) {
	e := rd.Schema().EntityByID(crm.EntityWorkflowRequest)
	for r, err := range rd.Having(e, e.FieldByID(crm.RequestRecord), crm.TextValue(record.String())) {
		if err != nil || len(out) == maxPendingRequests {
			return out, err
		}
		out = append(out, request{r})
	}
	return out, nil
}

// A viewer is a user's access to workflows.
type viewer struct {
	actor  string
	node   crm.NodeID    // where the user works
	scoped *store.Reader // what the user may read
	rd     *store.Reader // unrestricted
	now    time.Time
}

func viewerOf(c *app.Call, rd *store.Reader) (viewer, error) {
	scoped, err := rd.AsAt(c.Actor, c.App.Env().Self, access.Read, c.App.Now())
	return viewer{c.Actor, c.App.Env().Self, scoped, rd, c.App.Now()}, err
}

// checkButton returns an error unless the user may press the workflow's button on a record.
func (v viewer) checkButton(w workflow, id crm.RecordID) error {
	p, err := programOf(v.rd.Schema(), w.Record)
	switch {
	case err != nil || !w.enabled():
		return app.Invalid(w.name(), "the workflow is disabled; ask an administrator")
	case p.Trigger.Type != "button":
		return app.Invalid(w.name(), "only a workflow with a button trigger can be started by hand")
	}
	_, r, err := app.LiveRecord(v.scoped, p.Entity, id)
	if err != nil {
		return err
	}
	if ok, err := app.May(v.scoped, access.Edit, p.entity, r.ID); !ok {
		const message = "starting a workflow requires permission to edit the record; ask an administrator"
		return cmp.Or(err, error(&crm.Error{Code: crm.CodeForbidden, Item: w.name(), Message: message}))
	}
	if r, err = v.rd.Record(r.Entity, r.ID); err != nil {
		return err
	}
	if ok, err := p.scope(v.rd, r, v.now).holds(p.condition); !ok {
		return cmp.Or(err, app.Invalid(w.name(), "the record does not meet the workflow's condition"))
	}
	e := v.rd.Schema().EntityByID(crm.EntityQueuedJob)
	for rec, err := range v.rd.Having(e, e.FieldByID(crm.JobRecord), crm.TextValue(r.ID.String())) {
		if j := (queue.Job{Record: rec}); err != nil || j.Group() == w.ID && j.State() == api.QueuedWaiting {
			const message = "the workflow is already running on this record; wait until that run ends"
			return cmp.Or(err, error(&crm.Error{Code: crm.CodeConflict, Item: w.name(), Message: message}))
		}
	}
	return nil
}

// readRun returns a run whose record the user may read.
func (v viewer) readRun(id crm.RecordID) (j queue.Job, err error) {
	if j, err = readRun(v.rd, id); err != nil {
		return j, err
	}
	subject, _ := crm.SubjectOf(j.Record)
	e := v.scoped.Schema().EntityByID(subject.Entity)
	if e == nil {
		return j, noSuchRun(id)
	}
	if r, err := app.Survivor(v.scoped, e, subject.ID); r == nil {
		return j, cmp.Or(err, noSuchRun(id))
	}
	return j, nil
}

// approvalOf returns the step at which a run waits for approval, with the record and the approvers as they are now.
func (v viewer) approvalOf(j queue.Job) (x *execution, err error) {
	if x, err = loadExecution(v.rd, new(crm.Request), j, v.now); err == nil {
		x.to, err = recipientsOf(x.scope, x.step)
	}
	return x, err
}

func (v viewer) is(r recipient) bool { return strings.EqualFold(r.address, v.actor) }

// checkDecision is like approvalOf, but fails unless the run waits for the user's decision at the step.
func (v viewer) checkDecision(j queue.Job, path string) (*execution, error) {
	state := payloadOf[runState](j)
	if j.State() != api.QueuedWaiting || state.Step != path || state.Approval == nil || state.Approval.Decision != "" {
		const message = "the run is not waiting for this approval; it was decided, expired or stopped"
		return nil, &crm.Error{Code: crm.CodeConflict, Item: j.ID.String(), Message: message}
	}
	x, err := v.approvalOf(j)
	if err == nil && !slices.ContainsFunc(x.to, v.is) {
		return nil, &crm.Error{Code: crm.CodeForbidden, Item: j.ID.String(), Message: "only an approver of this request can decide it"}
	}
	return x, err
}

// Start presses a workflow's button on a record that the caller may edit. It works at any node, also offline: the run
// starts when the masters receive the request.
func Start(ctx context.Context, c *app.Call, in Input[api.WorkflowStart]) (app.None, error) {
	id, err := app.ParseID("record", in.Body.Record)
	if err != nil {
		return app.None{}, err
	}
	return addRequest(ctx, c, "workflow.start", func(v viewer) (queue.Values, error) {
		w, err := findWorkflow(v.rd, in.Name)
		if err != nil {
			return nil, err
		}
		c.EditLabel = id.String() + " " + w.name()
		return queue.Values{crm.RequestWorkflow: crm.TextValue(w.ID.String()), crm.RequestRecord: crm.TextValue(id.String())}, v.checkButton(w, id)
	})
}

// DecideInput is the input of Decide.
type DecideInput struct {
	RunID
	Body api.WorkflowDecision
}

// Decide approves or rejects what a run waits for. Like [Start], it works at any node. An approval takes effect only
// if the masters have the values that the caller saw. The error has crm.CodeConflict if this node already has others.
func Decide(ctx context.Context, c *app.Call, in DecideInput) (app.None, error) {
	intent, ok := map[string]string{resultApproved: "workflow.approve", resultRejected: "workflow.reject"}[in.Body.Decision]
	if !ok {
		return app.None{}, app.Invalid("decision", "use approved or rejected")
	}
	return addRequest(ctx, c, intent, func(v viewer) (queue.Values, error) {
		j, err := v.readRun(in.Run)
		if err != nil {
			return nil, err
		}
		path := payloadOf[runState](j).Step
		c.EditLabel = j.Value(crm.JobRecord).Str()
		x, err := v.checkDecision(j, path)
		var seen string
		if err == nil && in.Body.Decision == resultApproved {
			seen, err = checkSeen(v, x, in.Body.Fingerprint)
		}
		return queue.Values{crm.RequestWorkflow: j.Value(crm.JobGroup), crm.RequestRecord: j.Value(crm.JobRecord), crm.RequestRun: crm.TextValue(j.ID.String()),
			crm.RequestStep: crm.TextValue(path), crm.RequestApproved: crm.BoolValue(in.Body.Decision == resultApproved),
			crm.RequestFingerprint: crm.TextValue(seen)}, err
	})
}

func addRequest(ctx context.Context, c *app.Call, intent string, build func(viewer) (queue.Values, error)) (none app.None, err error) {
	if _, err := c.Replay(ctx); err != nil || c.Replayed {
		return none, err
	}
	return none, queue.Edit(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
		v, err := viewerOf(c, rd)
		if err != nil {
			return err
		}
		values, err := build(v)
		if err != nil {
			return err
		}
		pending, err := requestsFor(rd, parseID(values[crm.RequestRecord].Str()))
		isSame := func(r request) bool {
			return r.Value(crm.RequestWorkflow).Equal(values[crm.RequestWorkflow]) && r.Value(crm.RequestRun).Equal(values[crm.RequestRun])
		}
		if len(pending) == maxPendingRequests || slices.ContainsFunc(pending, isSame) {
			const message = "an earlier request for this record is saved and waiting for head office; " +
				"wait until it has been processed"
			return &crm.Error{Code: crm.CodeConflict, Message: message}
		}
		req.Ops = append(req.Ops, values.Op(crm.OpCreate, crm.EntityWorkflowRequest, c.App.NewID()))
		return err
	})
}

// processNextRequest deletes the oldest request, and starts or continues its run in the same edit.
func processNextRequest(rd *store.Reader, req *crm.Request, now time.Time) error {
	for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityWorkflowRequest)) {
		if err != nil {
			return err
		}
		queue.Delete(rd, req, rec)
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardExists, Entity: rec.Entity, Record: rec.ID})
		return request{rec}.process(rd, req, now)
	}
	return nil
}

// runID returns the ID of the run that the request starts, or that reports its refusal. It does not depend on the
// request's ID alone, which a branch could use again.
func (r request) runID() crm.RecordID {
	return r.ID.Derive(fmt.Sprint("request ", uint32(r.Stamp.Node), uint64(r.Stamp.Seq)))
}

// process authorizes the request as its author, within the territories of the author's node. A refusal appears in the run
// history.
func (r request) process(rd *store.Reader, req *crm.Request, now time.Time) error {
	w, err := readWorkflow(rd, r.id(crm.RequestWorkflow))
	if err != nil {
		return ignoreNotFound(err)
	}
	w.requireUnchanged(req)
	v, run := viewer{actor: r.Stamp.Actor, node: r.Stamp.Node, rd: rd, now: now}, newRun(w.ID, w.version(), r.runID(), crm.RecordRef{}, now)
	var record *crm.Record
	if v.scoped, err = rd.AsAuthor(access.AuthorOf(r.Stamp)); err == nil {
		_, record, err = app.AnyRecord(v.scoped, versionOf(w.Record).Definition.Entity, r.id(crm.RequestRecord))
	}
	if err == nil {
		if run.Subject = record.Ref(); !r.Value(crm.RequestRun).IsNull() {
			err = r.decide(v, req)
		} else if err = v.checkButton(w, record.ID); err == nil {
			req.Ops = append(req.Ops, withOrigin(run, originOf(r.Stamp)).Op())
		}
	}
	if err != nil {
		run.Payload = queue.JSON(runState{Version: w.version()})
		reason := "the request of " + v.actor + " had no effect: " + cmp.Or(app.ErrorOf(err).Message, "internal error")
		req.Ops = append(req.Ops, refusedRun(run, api.QueuedCanceled, reason))
	}
	return nil
}

func (r request) decide(v viewer, req *crm.Request) error {
	j, err := v.readRun(r.id(crm.RequestRun))
	if err != nil || j.ID == r.ID { // an edit of two records with one ID is rejected, which would block all requests
		return cmp.Or(err, noSuchRun(r.ID))
	}
	x, err := v.checkDecision(j, r.Value(crm.RequestStep).Str())
	if err != nil {
		return err
	}
	current, reviewErr := reviewOf(v, x)
	now, err := baselineOf(x.scope)
	if err = cmp.Or(err, reviewErr); err != nil {
		return err
	}
	state := x.state
	state.Origin.Node = v.node
	state.markRead(now.Rev)
	switch a := state.Approval; {
	case !r.Value(crm.RequestApproved).Bool():
		a.Decision, a.By = resultRejected, v.actor
	case r.Value(crm.RequestFingerprint).Str() == current.fingerprint:
		a.Decision, a.By, state.Grants = resultApproved, v.actor, append(state.Grants, grant{state.Step, now})
	default:
		a.Asked, a.Outdated = now, true
		state.logOutdated(state.Step, v.actor, v.now)
	}
	j.Update(v.rd, req, queue.InState(api.QueuedWaiting, v.now).WithPayload(queue.JSON(state)))
	return nil
}
