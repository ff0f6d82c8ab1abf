package workflow

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// maxGuardedBytes is the size above which a step guards a record's update time instead of a covered value.
const maxGuardedBytes = 255

// A grant is an approval that a run has received.
type grant struct {
	Step string `json:"step"` // path
	baseline
}

// isOutdated reports whether a value has changed since one of the run's approvals. It adds guards to the edit, so that
// the step is evaluated again if one changes before the commit. The guard on a document's total stands for its lines.
func isOutdated(x *execution) (bool, error) {
	lines := linesOf(x.rd.Schema(), x.entity)
	for _, g := range x.state.Grants {
		cells, err := coveredCells(x.scope, x.program.steps[g.Step].coverage.paths)
		if err != nil {
			return false, err
		}
		if changed, err := g.differs(x.scope, cells, x.program.Name); changed || err != nil {
			return changed, err
		}
		for _, c := range slices.DeleteFunc(cells, func(c cell) bool { return c.entity == lines }) {
			guard := crm.Guard{Kind: crm.GuardEquals, Entity: c.entity.ID, Record: c.record.ID, Field: c.field.ID}
			if c.value().Len() > maxGuardedBytes {
				guard.Field = crm.FieldUpdatedAt
			}
			guard.Value = c.record.Value(guard.Field)
			x.req.Guards = append(x.req.Guards, guard)
		}
	}
	if a := x.state.Approval; a != nil && a.Decision == resultApproved {
		return isMisrouted(x, baseline{a.Asked.Record, x.started})
	}
	return false, nil
}

// isMisrouted reports whether a change since start has reversed a branch that led to the current step. The record may
// then need another approver.
func isMisrouted(x *execution, start baseline) (bool, error) {
	for _, done := range x.state.Log {
		condition := x.program.steps[done.Path].condition
		if condition == nil {
			continue
		}
		holds, holdsErr := x.holds(condition)
		cells, cellsErr := coveredCells(x.scope, condition.Paths())
		changed, err := start.differs(x.scope, cells, x.program.Name)
		if err = cmp.Or(err, holdsErr, cellsErr); err != nil || changed && holds != (done.Result == resultTrue) {
			return true, err
		}
	}
	return false, nil
}

// endOutdated ends a run that has an approval which no longer applies.
func endOutdated(s scope, req *crm.Request, run crm.RecordID, state *runState) error {
	err := completeTasks(s.rd, req, run, *state)
	state.logOutdated(state.Grants[0].Step, "", s.now)
	state.Step, state.Approval, state.Mail = "", nil, nil
	return err
}

// startOver ends an outdated run and starts its successor.
func startOver(x *execution) error {
	a := lastingApprovalOf(x)
	return cmp.Or(endOutdated(x.scope, x.req, x.run, x.state), a.askAgain(x.scope, x.req, x.workflow, x.state.Version))
}

// A lastingApproval is the coverage of a crm.EntityWorkflowApproval.
type lastingApproval struct {
	Run    string        `json:"run"`
	Fields []crm.FieldID `json:"fields,omitempty"`
	baseline
}

// lastingApprovalOf combines the approvals of a run, which must have one.
func lastingApprovalOf(x *execution) lastingApproval {
	a := lastingApproval{Run: x.run.String()}
	for _, g := range x.state.Grants {
		a.baseline = g.baseline
		for _, name := range x.program.steps[g.Step].coverage.lasting {
			a.Fields = append(a.Fields, x.entity.Field(name).ID)
		}
	}
	return a
}

func approvalID(workflow, record crm.RecordID) crm.RecordID {
	return workflow.Derive("approval " + record.String())
}

// saveApproval replaces the lasting approval of the run's record.
func saveApproval(x *execution) error {
	id := approvalID(x.workflow, x.record.ID)
	v := queue.Values{crm.ApprovalWorkflow: crm.TextValue(x.workflow.String()),
		crm.ApprovalCoverage: crm.TextValue(string(queue.JSON(lastingApprovalOf(x))))}
	stored, err := x.rd.Record(crm.EntityWorkflowApproval, id)
	if stored != nil {
		queue.Update(x.rd, x.req, stored, v)
		return nil
	}
	x.req.Ops = append(x.req.Ops, v.Op(crm.OpCreate, crm.EntityWorkflowApproval, id))
	x.req.Guards = append(x.req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityWorkflowApproval, Record: id})
	return err
}

// askAgain starts the successor of the approval's run, unless another run is about to ask or has a later approval.
func (a lastingApproval) askAgain(s scope, req *crm.Request, workflow crm.RecordID, version int) error {
	run := newRun(workflow, version, parseID(a.Run).Derive("successor"), s.record.Ref(), s.now)
	if started, err := s.rd.Record(crm.EntityQueuedJob, run.ID); started != nil || err != nil {
		return err
	}
	page, err := queue.Find(s.rd, queue.Filter{Group: workflow, Kind: kindRun, Subject: s.record.ID, LatestFirst: true})
	for _, rec := range page.Records {
		j := queue.Job{Record: rec}
		state := payloadOf[runState](j)
		asks := j.State() == api.QueuedWaiting && len(state.Grants) == 0 && (state.Approval != nil || startOf(j) > a.Rev)
		if asks || len(state.Grants) > 0 && state.Grants[0].Rev > a.Rev {
			return nil
		}
	}
	run.Payload = queue.JSON(runState{Version: version, Step: firstStep, Since: a.Rev})
	req.Ops = append(req.Ops, run.Op())
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityQueuedJob, Record: run.ID})
	return err
}

// startOf returns the revision at which a run was queued.
func startOf(j queue.Job) crm.Rev { return j.Cell(crm.JobKind).Stamp.Rev }

// An outdatedApproval is a lasting approval whose record has changed.
type outdatedApproval struct {
	lastingApproval
	scope  scope
	stored *crm.Record
}

// findOutdated returns the approval of an event's record, or of its document, if a covered value has changed.
func findOutdated(t *trigger, p *program, ev store.Event) (*outdatedApproval, error) {
	if !p.hasApproval {
		return nil, nil
	}
	r, err := t.rd.Record(ev.Record.Entity, ev.Record.ID)
	if r != nil && r.Entity != p.entity.ID {
		r, err = t.rd.Record(p.entity.ID, fieldValue(t.rd, r, p.entity.Name).Link())
	}
	if r == nil || r.Deleted || ev.Kind == store.EventErased {
		return nil, err
	}
	a := &outdatedApproval{scope: p.scope(t.rd, r, t.now)}
	a.stored, err = t.rd.Record(crm.EntityWorkflowApproval, approvalID(t.ID, r.ID))
	if a.stored == nil || a.stored.Deleted || a.stored.Value(crm.ApprovalCoverage).IsNull() {
		return nil, err
	}
	jsonErr := json.Unmarshal([]byte(a.stored.Value(crm.ApprovalCoverage).Str()), &a.lastingApproval)
	var paths []*query.Path
	for _, id := range a.Fields {
		if f := p.entity.FieldByID(id); f != nil {
			paths = append(paths, &query.Path{Entity: p.entity, Field: f})
		}
	}
	cells, cellsErr := coveredCells(a.scope, paths)
	changed, err := a.differs(a.scope, cells, p.Name)
	if err = cmp.Or(err, jsonErr, cellsErr); err != nil || !changed {
		return nil, err
	}
	return a, nil
}

// revoke clears the approval, ends its run if that is still active, and asks again unless the trigger already does.
func (a *outdatedApproval) revoke(t *trigger) error {
	queue.Update(t.rd, t.req, a.stored, queue.Values{crm.ApprovalCoverage: {}})
	j, err := readRun(t.rd, parseID(a.Run))
	if err == nil && j.State() == api.QueuedWaiting && !t.changed[j.ID] { // otherwise its next step ends it
		state := payloadOf[runState](j)
		err = endOutdated(a.scope, t.req, j.ID, &state)
		j.Update(t.rd, t.req, queue.InState(api.QueuedDone, t.now).WithPayload(queue.JSON(state)))
	}
	if err = ignoreNotFound(err); err != nil || t.started[a.scope.record.ID] {
		return err
	}
	return a.askAgain(a.scope, t.req, t.ID, t.version())
}
