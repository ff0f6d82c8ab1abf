package workflow

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/recurrence"
	"github.com/tradepost-crm/tradepost/store"
)

// A timer is the payload of a kindTimer job. A workflow has at most one per record, and moves it when the date changes.
type timer struct {
	Record string `json:"record"`
	cause
}

// dueAt returns when a date trigger fires for r, or zero if it does not. A date without a time counts from midnight.
func (p *program) dueAt(r *crm.Record) time.Time {
	if p.Trigger.Type != "date" || r == nil || r.Deleted || r.Value(p.fields[0]).IsNull() {
		return time.Time{}
	}
	v := r.Value(p.fields[0])
	at := v.Time()
	if v.Kind() == crm.Date {
		at = crm.StartOfDay(v, p.zone)
	}
	if at = p.offset.After(at.In(p.zone)); at.Year() >= 9999 { // a placeholder for "never", which a job's time may not hold
		return time.Time{}
	}
	return at
}

// setTimer sets the record's timer. If the time has passed, the timer fires at once, but only if evenIfPast is set.
func (t *trigger) setTimer(p *program, r *crm.Record, c cause, evenIfPast bool) error {
	due := p.dueAt(r)
	if due.IsZero() || due.Before(t.now) && !evenIfPast || t.changed[r.ID] {
		return nil
	}
	if due.Before(t.now) {
		due = t.now
	} else if due.Sub(t.now) >= minRepeatInterval {
		c = cause{}
	} else {
		c.Origin = origin{}
	}
	t.changed[r.ID] = true
	id := t.ID.Derive("timer " + r.ID.String())
	payload := queue.JSON(timer{r.ID.String(), c})
	return queue.Spec{ID: id, Group: t.ID, Kind: kindTimer, Payload: payload, Due: due}.Put(t.rd, t.req)
}

// saveTrigger commits what a timer or a scan does under the workflow's current version. It ends the job if the workflow
// is disabled.
func saveTrigger(ctx context.Context, a *queue.Attempt, do func(*trigger, *program, queue.Job) (queue.Result, error)) error {
	return a.Save(ctx, func(rd *store.Reader, req *crm.Request) (none queue.Result, err error) {
		w, err := readWorkflow(rd, a.Group())
		if err != nil || !w.enabled() {
			return none, err
		}
		p, err := programOf(rd.Schema(), w.Record)
		if err != nil {
			return none, err
		}
		return do(newTrigger(a.Call.App, rd, req, w, a.Call.App.Now()), p, a.Job)
	})
}

func (t *trigger) fireTimer(p *program, j queue.Job) (queue.Result, error) {
	payload := payloadOf[timer](j)
	r, err := t.rd.Record(p.entity.ID, parseID(payload.Record))
	if due := p.dueAt(r); due.IsZero() || due.After(t.now) {
		return queue.Result{ContinueAt: due}, err
	}
	return queue.Result{}, t.startOnce(p, r, r.Value(p.fields[0]).String(), payload.cause)
}

// startOnce starts a run if r meets the condition and has no run for the occasion yet.
func (t *trigger) startOnce(p *program, r *crm.Record, occasion string, c cause) error {
	if isOldEmail(r) {
		return nil
	}
	holds, conditionErr := p.appliesTo(p.scope(t.rd, r, t.now))
	if !holds && conditionErr == nil {
		return nil
	}
	if p.schedule != nil {
		if held, err := t.hasHeldRun(r); held || err != nil {
			return err
		}
	}
	id := timedRunID(t.ID, r, occasion)
	existing, err := t.rd.Record(crm.EntityQueuedJob, id)
	end, endErr := t.rd.Events().End()
	c.Origin.Rev = cmp.Or(c.Origin.Rev, end.Rev)
	switch run := newRun(t.ID, t.version(), id, r.Ref(), t.now); {
	case err != nil || endErr != nil:
		return cmp.Or(err, endErr)
	case existing == nil:
		t.addRun(c, run, conditionErr)
	case stoppedBeforeActing(queue.Job{Record: existing}) && c.Depth == 0 && conditionErr == nil:
		return withOrigin(run, c.Origin).Put(t.rd, t.req)
	}
	return nil
}

func timedRunID(workflow crm.RecordID, r *crm.Record, occasion string) crm.RecordID {
	return workflow.Derive(r.ID.String() + occasion)
}

func stoppedBeforeActing(j queue.Job) bool {
	state := payloadOf[runState](j)
	return j.State() == api.QueuedCanceled && state.StopReason != "" && len(state.Log) == 0
}

// hasHeldRun reports whether a run on r waits for a branch before its first step. It stands for later scheduled times
// too, whose runs would otherwise all act at once.
func (t *trigger) hasHeldRun(r *crm.Record) (bool, error) {
	e := t.rd.Schema().EntityByID(crm.EntityQueuedJob)
	for rec, err := range t.rd.Having(e, e.FieldByID(crm.JobRecord), crm.TextValue(r.ID.String())) {
		j := queue.Job{Record: rec}
		if err != nil || j.HasHold() && j.Group() == t.ID && len(payloadOf[runState](j).Log) == 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// isOldEmail reports whether r comes from email that a mailbox already had when it was connected, and nobody has edited
// it since. Such a case is open only because nothing says how it ended.
func isOldEmail(r *crm.Record) bool {
	isEdit := func(c crm.Cell) bool {
		return c.Field >= crm.FirstField && !c.Stamp.Derived() && !r.IsMigrated(c.Stamp)
	}
	return r.Value(crm.FieldCreatedBy).Str() == access.MailActor && !slices.ContainsFunc(r.Cells, isEdit)
}

// A scanState is the payload of a kindScan job.
type scanState struct {
	Started time.Time `json:"started,omitzero"`
	Cursor  string    `json:"cursor,omitempty"` // the records are in the order of their IDs
	Visited int       `json:"visited,omitempty"`
}

// nextScheduled returns the next time of the schedule, or zero if there is none.
func (p *program) nextScheduled(now time.Time) time.Time {
	if p.schedule == nil {
		return time.Time{}
	}
	return recurrence.NextTime(p.schedule, now.In(p.zone))
}

func scanID(workflow crm.RecordID) crm.RecordID { return workflow.Derive("scan") }

// queueScan replaces the workflow's scan, if its trigger needs one.
func queueScan(rd *store.Reader, req *crm.Request, workflow crm.RecordID, p *program, now time.Time) error {
	if p.Trigger.Type != "date" && p.schedule == nil {
		return nil
	}
	due := cmp.Or(p.nextScheduled(now), now)
	job := queue.Spec{ID: scanID(workflow), Group: workflow, Kind: kindScan, Payload: queue.JSON(scanState{}), Due: due}
	return job.Put(rd, req)
}

// scan visits the next records. After the last one, a schedule's job waits for its next time, so missed times run once.
func (t *trigger) scan(p *program, j queue.Job) (queue.Result, error) {
	s := payloadOf[scanState](j)
	s.Started = cmp.Or(s.Started, t.now.UTC())
	visit := func(r *crm.Record) error {
		if t.migratedWhileDue(p, r) {
			return nil
		}
		return t.startOnce(p, r, s.Started.String(), cause{})
	}
	if p.schedule == nil { // a time that passed while the job was waiting still counts
		visit = func(r *crm.Record) error { return t.setTimer(p, r, cause{}, !p.dueAt(r).Before(t.Stamp.HLC.Time())) }
	}
	for pages := 0; pages < scanPagesPerEdit && len(t.req.Ops) < opsPerEdit; pages++ {
		page, err := t.rd.List(query.List{Entity: p.entity, Limit: scanPageSize, Cursor: s.Cursor})
		for _, r := range page.Records {
			err = cmp.Or(err, visit(r))
		}
		if s.Cursor, s.Visited = page.Next, s.Visited+len(page.Records); s.Cursor == "" || err != nil {
			return queue.Result{Payload: queue.JSON(scanState{}), Progress: &api.QueuedJobProgress{Done: s.Visited}, ContinueAt: p.nextScheduled(t.now)}, err
		}
	}
	return queue.Result{Payload: queue.JSON(s), Progress: &api.QueuedJobProgress{Done: s.Visited}, Running: true}, nil
}

// migratedWhileDue reports whether r has not changed since a migration, and met a schedule's condition already then. The
// other system has presumably acted on it. A workflow that was saved after the migration is meant for such records.
func (t *trigger) migratedWhileDue(p *program, r *crm.Record) bool {
	if !r.IsMigrated(r.Stamp) || t.Cell(crm.WorkflowVersion).Stamp.Rev > r.Stamp.Rev || !p.exempts(t.rd, r, r.Stamp.Actor, t.now) {
		return false
	}
	holds, err := p.appliesTo(p.scope(t.rd, r, r.Stamp.HLC.Time()))
	return holds && err == nil // startOnce reports an error
}
