package workflow

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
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
		cells, err := coveredCells(x.scope, x.program.steps[g.Step].coverage)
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
		cells, cellsErr := coveredCells(x.scope, coverage{paths: condition.Paths()})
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
	state.Step, state.Approval = "", nil
	return err
}

// startOver ends an outdated run and starts its successor.
func startOver(x *execution) error {
	a, err := readApproval(x.rd, x.workflow, x.record.ID)
	if err == nil && a.Run == x.run.String() {
		err = a.saveRevoked(x.scope, x.req)
	}
	own := lastingApprovalOf(x)
	own.Marks = a.Marks
	return cmp.Or(err, endOutdated(x.scope, x.req, x.run, x.state), own.askAgain(x.scope, x.req, x.workflow, x.state.Version))
}

// A lastingApproval is the coverage of a crm.EntityWorkflowApproval.
type lastingApproval struct {
	Run    string        `json:"run"` // once revoked, the latest successor, which may not have been needed
	Fields []crm.FieldID `json:"fields,omitempty"`
	baseline
	Marks   []mark    `json:"marks,omitempty"`
	Revoked *baseline `json:"revoked,omitempty"` // the latest change that asked again

	stored *crm.Record // nil if the record was never approved
}

func readApproval(rd *store.Reader, workflow, record crm.RecordID) (a lastingApproval, err error) {
	stored, err := rd.Record(crm.EntityWorkflowApproval, approvalID(workflow, record))
	if stored != nil && !stored.Deleted {
		a.stored = stored
		err = json.Unmarshal([]byte(stored.Value(crm.ApprovalCoverage).Str()), &a)
	}
	return a, err
}

func (a lastingApproval) values() queue.Values {
	return queue.Values{crm.ApprovalCoverage: crm.TextValue(string(queue.JSON(a)))}
}

func (a lastingApproval) successor() crm.RecordID { return parseID(a.Run).Derive("successor") }

// saveRevoked keeps the coverage, so that a change also asks again after the successor is rejected or expires.
func (a lastingApproval) saveRevoked(s scope, req *crm.Request) error {
	now, err := baselineOf(s)
	a.Run, a.Revoked = a.successor().String(), &now
	queue.Update(s.rd, req, a.stored, a.values())
	return err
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
	previous, err := readApproval(x.rd, x.workflow, x.record.ID)
	a := lastingApprovalOf(x)
	if a.Marks = previous.Marks; previous.stored != nil {
		queue.Update(x.rd, x.req, previous.stored, a.values())
		return err
	}
	id, v := approvalID(x.workflow, x.record.ID), a.values()
	v[crm.ApprovalWorkflow] = crm.TextValue(x.workflow.String())
	x.req.Ops = append(x.req.Ops, v.Op(crm.OpCreate, crm.EntityWorkflowApproval, id))
	x.req.Guards = append(x.req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityWorkflowApproval, Record: id})
	return err
}

// askAgain starts the successor of the approval's run, unless another run is about to ask or has a later approval.
func (a lastingApproval) askAgain(s scope, req *crm.Request, workflow crm.RecordID, version int) error {
	run := newRun(workflow, version, a.successor(), s.record.Ref(), s.now)
	if started, err := s.rd.Record(crm.EntityQueuedJob, run.ID); started != nil || err != nil {
		return err
	}
	page, err := queue.Find(s.rd, queue.Filter{Group: workflow, Kind: kindRun, Subject: s.record.ID, LatestFirst: true})
	next := runState{Version: version, Step: firstStep, Since: a.Rev}
	if slices.ContainsFunc(page.Records, a.isReplacedBy) {
		if len(a.Marks) == 0 {
			return err
		}
		next.Step = "" // it only resets the marks, because the other run may wait for days
		next.logOutdated(firstStep, "", s.now)
	}
	run.Payload = queue.JSON(next)
	req.Ops = append(req.Ops, run.Op())
	req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: crm.EntityQueuedJob, Record: run.ID})
	return err
}

// isReplacedBy reports whether a run is about to ask, or has a later approval.
func (a lastingApproval) isReplacedBy(run *crm.Record) bool {
	j := queue.Job{Record: run}
	state := payloadOf[runState](j)
	isRefusal := func(r api.WorkflowStepResult) bool { return r.Result == resultRejected || r.Result == resultExpired }
	switch {
	case j.State() != api.QueuedWaiting && a.Revoked != nil:
		return false
	case len(state.Grants) > 0:
		return state.Grants[0].Rev > a.Rev
	case j.State() != api.QueuedWaiting:
		return false
	case state.Approval != nil:
		return state.Approval.Decision != resultRejected
	}
	return startOf(j) > a.Rev && !slices.ContainsFunc(state.Log, isRefusal)
}

// startOf returns the revision at which a run was queued.
func startOf(j queue.Job) crm.Rev { return j.Cell(crm.JobKind).Stamp.Rev }

// An outdatedApproval is a lasting approval whose record has changed.
type outdatedApproval struct {
	lastingApproval
	scope scope
}

// findOutdated returns the approval of an event's record, or of its document, if a covered value has changed.
func findOutdated(t *trigger, p *program, ev store.Event) (*outdatedApproval, error) {
	if !p.hasApproval || ev.Record.Entity == catalog.User && p.entity.ID != catalog.User {
		return nil, nil
	}
	r, err := t.rd.Record(ev.Record.Entity, ev.Record.ID)
	if r != nil && r.Entity != p.entity.ID {
		r, err = t.rd.Record(p.entity.ID, t.rd.Row(r).Link(p.entity.Name))
	}
	if r == nil || r.Deleted || ev.Kind == store.EventErased {
		return nil, err
	}
	a := &outdatedApproval{scope: p.scope(t.rd, r, t.now)}
	if a.lastingApproval, err = readApproval(t.rd, t.ID, r.ID); a.stored == nil || err != nil {
		return nil, err
	}
	if a.Revoked != nil && ev.Depth > 0 { // workflows could otherwise restart each other without end
		return nil, nil
	}
	var paths []*query.Path
	for _, id := range a.Fields {
		if f := p.entity.FieldByID(id); f != nil {
			paths = append(paths, &query.Path{Entity: p.entity, Field: f})
		}
	}
	cells, cellsErr := coveredCells(a.scope, coverage{paths: paths})
	changed, err := cmp.Or(a.Revoked, &a.baseline).differs(a.scope, cells, p.Name)
	if err = cmp.Or(err, cellsErr); err != nil || !changed {
		return nil, err
	}
	return a, nil
}

// revoke ends the approval, and its run if that is still active, and asks again unless the trigger already does.
func (a *outdatedApproval) revoke(t *trigger) error {
	if err := a.saveRevoked(a.scope, t.req); err != nil {
		return err
	}
	j, err := readRun(t.rd, parseID(a.Run))
	if err == nil && a.Revoked == nil && j.State() == api.QueuedWaiting && !t.changed[j.ID] { // otherwise its next step ends it
		state := payloadOf[runState](j)
		err = endOutdated(a.scope, t.req, j.ID, &state)
		j.Update(t.rd, t.req, queue.InState(api.QueuedDone, t.now).WithPayload(queue.JSON(state)))
	}
	if err = ignoreNotFound(err); err != nil || t.started[a.scope.record.ID] {
		return err
	}
	return a.askAgain(a.scope, t.req, t.ID, t.version())
}
