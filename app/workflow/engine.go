package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
)

// Plugins runs the record actions of plug-ins.
type Plugins interface {
	// CheckAction returns an error unless an installed plug-in has the action for records of e.
	CheckAction(rd *store.Reader, plugin, action string, e *crm.Entity) error
	// ActionOps returns the changes that the action makes for r, without committing them.
	ActionOps(ctx context.Context, rd *store.Reader, actor, plugin, action string, e *crm.Entity, r *crm.Record) ([]crm.Op, error)
}

// An Engine is the [queue.Handler] for workflows. Each workflow is a group. It is safe for concurrent use.
type Engine struct {
	App     *app.App // for alerts; set it before the queue runs
	Plugins Plugins

	cursors concurrency.Map // of unsavedCursor, by workflow ID
	// assigning serializes assign steps. Guards keep the turns correct without it, but most edits would be rejected.
	assigning sync.Mutex
}

// requestGroup has no jobs. It is listed so that Enqueue is called for requests, even if their workflow was removed.
var requestGroup = crm.RecordID{}.Derive("workflow requests")

// Groups returns all workflows, because the runs of a disabled one continue.
func (e *Engine) Groups(rd *store.Reader) (ids []crm.RecordID, err error) {
	requests, countErr := rd.Count(crm.EntityWorkflowRequest)
	if requests > 0 {
		ids = append(ids, requestGroup)
	}
	all, err := allWorkflows(rd)
	for _, w := range all {
		ids = append(ids, w.ID)
	}
	return ids, cmp.Or(err, countErr)
}

// Enqueue processes the next request, or a workflow's next events.
func (e *Engine) Enqueue(rd *store.Reader, req *crm.Request, group crm.RecordID, now time.Time) error {
	if group == requestGroup {
		return processNextRequest(rd, req, now)
	}
	w, err := readWorkflow(rd, group)
	if err != nil {
		return ignoreNotFound(err)
	}
	return e.processEvents(newTrigger(e.App, rd, req, w, now))
}

func ignoreNotFound(err error) error {
	if crm.CodeOf(err) == crm.CodeNotFound {
		return nil
	}
	return err
}

// Run continues a run until it waits or ends, or runs a timer or a scan.
func (e *Engine) Run(ctx context.Context, a *queue.Attempt) (err error) {
	if a.Kind() == kindRun {
		err = resume(ctx, a)
	}
	for !a.Ended() && err == nil {
		switch a.Kind() {
		case kindTimer:
			err = saveTrigger(ctx, a, (*trigger).fireTimer)
		case kindScan:
			err = saveTrigger(ctx, a, (*trigger).scan)
		default:
			err = e.runStep(ctx, a)
		}
	}
	return err
}

// runStep commits the current step of a run, unless a revoked approval of its record has marks to reset first.
func (e *Engine) runStep(ctx context.Context, a *queue.Attempt) (err error) {
	state := payloadOf[runState](a.Job)
	var p *program
	defer func() {
		if err != nil && !errors.Is(err, queue.ErrSuperseded) {
			if p != nil && p.hasApproval && ctx.Err() == nil && needsAdmin(err) {
				e.App.AlertFailing("a step of the approval workflow " + p.Name + " has failed. " + retryAdvice)
			}
			err = storedError(state.Step, err)
		}
	}()
	var approval lastingApproval
	err = queue.Read(ctx, a.Call, func(rd *store.Reader) (err error) {
		subject, _ := crm.SubjectOf(a.Record)
		approval, err = readApproval(rd, a.Group(), subject.ID)
		if err == nil && (state.Step != "" || approval.needsReset()) {
			p, err = programOfRun(rd, a.Group(), state)
		}
		return err
	})
	switch {
	case err != nil:
		return err
	case approval.needsReset():
		a.Call.Caller, a.Intent = p.caller(), "workflow.update"
		return resetMarks(ctx, a)
	case state.Step == "":
		return a.End(ctx, queue.Result{})
	}
	s := p.steps[state.Step]
	a.Call.Caller, a.Intent = p.caller(), "workflow."+s.Type
	if s.Type == "assign" {
		e.assigning.Lock()
		defer e.assigning.Unlock()
	}
	return a.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		x, err := loadExecution(rd, req, a.Job, a.Call.App.Now())
		if err != nil {
			return queue.Result{}, err
		}
		outdated, err := isOutdated(x)
		if err != nil {
			return queue.Result{}, err
		}
		if outdated {
			err = startOver(x)
			return queue.Result{Payload: queue.JSON(x.state)}, err
		}
		x.audit = a.Call.App.BeginSend(a.Call.Caller, "workflow")
		until, err := x.execute(ctx, e.Plugins)
		if err == nil && slices.ContainsFunc(req.Ops, setsDelivery) {
			err = x.audit.AuditSend()
		}
		if err == nil && x.state.Approval != nil {
			err = alertIfNoApprover(e.App, x)
		}
		return queue.Result{Payload: queue.JSON(x.state), ContinueAt: until, Running: until.IsZero() && x.state.Step != ""}, err
	})
}

var errRecordDeleted = stepError("the record was deleted; to continue, restore it and retry the run")

// needsAdmin is false for the failure of a step whose record is gone, or that could not reach the masters.
func needsAdmin(err error) bool {
	code := crm.CodeOf(err)
	return !errors.Is(err, errRecordDeleted) && code != crm.CodeUnavailable && code != crm.CodeTimeout
}

func (p *program) caller() app.Caller {
	return app.Caller{Actor: actorOf(p.Name), Channel: app.Workflow, RequestZone: p.zone}
}

func programOfRun(rd *store.Reader, workflow crm.RecordID, state runState) (*program, error) {
	version, err := readLive(rd, crm.EntityWorkflowVersion, versionID(workflow, state.Version))
	if err != nil {
		return nil, err
	}
	return programOf(rd.Schema(), version)
}

// loadExecution prepares the current step of a run. If the record was merged, the run continues on the survivor.
func loadExecution(rd *store.Reader, req *crm.Request, j queue.Job, now time.Time) (*execution, error) {
	state := payloadOf[runState](j)
	p, err := programOfRun(rd, j.Group(), state)
	if err != nil {
		return nil, err
	}
	subject, _ := crm.SubjectOf(j.Record)
	r, err := app.Survivor(rd, p.entity, subject.ID)
	if r == nil || r.Deleted {
		return nil, cmp.Or(err, errRecordDeleted)
	}
	state.Origin.Rev = cmp.Or(state.Origin.Rev, startOf(j))
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardExists, Entity: r.Entity, Record: r.ID})
	return &execution{scope: p.scope(rd, r, now), req: req, program: p, started: startOf(j),
		workflow: j.Group(), run: j.ID, state: &state, step: p.steps[state.Step]}, nil
}
