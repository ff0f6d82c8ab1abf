package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// The values of api.WorkflowRun.StopReason.
const (
	stopCondition = "condition"
	stopDate      = "date"
)

// resume starts each attempt of a run. It ends the attempt if edits of a branch must arrive first, and stops the run if
// its trigger no longer applies.
func resume(ctx context.Context, a *queue.Attempt) error {
	var sources queue.Sources
	err := inspect(ctx, a, func(x *execution) error { sources = sourcesOf(x, a.Failures() > 0); return nil })
	if err != nil {
		return err
	}
	if held, err := a.AwaitEdits(ctx, sources); held || err != nil {
		return err
	}
	state := payloadOf[runState](a.Job)
	if state.StopReason != "" { // an administrator has retried it
		return nil
	}
	err = inspect(ctx, a, func(x *execution) (err error) { state.StopReason, err = stopReason(x); return err })
	if err != nil || state.StopReason == "" {
		return err
	}
	return a.End(ctx, queue.Result{Payload: queue.JSON(state), Canceled: true})
}

// inspect calls fn with the run's current step. It leaves a deleted record or an invalid version for the step to report.
func inspect(ctx context.Context, a *queue.Attempt, fn func(*execution) error) error {
	return queue.Read(ctx, a.Call, func(rd *store.Reader) error {
		x, err := loadExecution(rd, new(crm.Request), a.Job, a.Call.App.Now())
		if err != nil && isFailure(err) {
			return err
		}
		if err != nil || x.step == nil {
			return nil
		}
		if err := fn(x); err != nil {
			return storedError(x.step.path, err)
		}
		return nil
	})
}

func (r *runState) followsWait() bool { return len(r.Log) > 0 && r.Log[len(r.Log)-1].Type == "wait" }

// sourcesOf returns the branches that a run waits for. After an edit, that is the branch that made it. When a time has
// come, it is all that hold the record.
func sourcesOf(x *execution, isRetry bool) queue.Sources {
	state, trigger := x.state, x.program.Trigger.Type
	isTimed := state.followsWait() || len(state.Log) == 0 && (trigger == "date" || trigger == "schedule")
	sources := queue.Sources{Node: state.Origin.Node}
	if a := state.Approval; a != nil && a.Decision == "" {
		if isTimed = !x.now.Before(a.Until); !isTimed { // the step only updates its tasks
			return queue.Sources{}
		}
	}
	if isTimed || isRetry || sources.Node == 0 {
		sources.Territory = x.record.Territory
	}
	for path := range x.program.reachableFrom(x.step.path, "wait", "approval") {
		sources.Offline = sources.Offline || isTimed && x.program.steps[path].isOutbound()
	}
	return sources
}

// isOutbound reports whether the step may have an effect outside the cluster, which no later edit can correct.
func (s *step) isOutbound() bool {
	return s.Type == "email" || s.Type == "webhook" || s.Type == "plugin" || s.Set[field.Delivery] != ""
}

// writes reports whether the step may change records of an entity.
func (s *step) writes(e *crm.Entity) bool {
	switch s.Type {
	case "update", "create", "assign":
		return s.target.ID == e.ID
	case "notify", "email":
		return e.ID == catalog.Activity
	}
	return s.Type == "plugin"
}

// stopReason returns why the run's trigger no longer applies, or "". Once a run has asked for an approval, or has to
// ask again, the approval's coverage decides instead.
func stopReason(x *execution) (string, error) {
	for path := range x.program.reachableFrom(firstStep, "wait") {
		if x.program.steps[path].Type == "approval" && len(x.state.Log) == 0 {
			return "", nil // otherwise a user could avoid the request by moving the record on
		}
	}
	approval, err := readApproval(x.rd, x.workflow, x.record.ID)
	if err != nil || x.state.Since != 0 || approval.Revoked != nil {
		return "", err
	}
	if holds, err := stillHolds(x); !holds || err != nil {
		return stopCondition, err
	}
	if moved, err := isDateMoved(x); moved || err != nil {
		return stopDate, err
	}
	return "", nil
}

// isDateMoved reports whether the date that started the run has been cleared, or will start another run.
func isDateMoved(x *execution) (bool, error) {
	p := x.program
	if p.Trigger.Type != "date" {
		return false, nil
	}
	if len(x.state.Log) == 0 {
		r, err := withoutEditsBy(x, crm.IsWorkflowActor)
		isCurrent := func(r *crm.Record) bool { return x.run == timedRunID(x.workflow, r, r.Value(p.fields[0]).String()) }
		return !isCurrent(x.record) && !isCurrent(r), err
	}
	date := cell{x.entity, x.entity.FieldByID(p.fields[0]), x.record}
	_, changed, err := date.changeSince(x.rd, max(x.started, x.state.Origin.Rev), actorOf(p.Name))
	return changed, err
}

// stillHolds reports whether the record meets the trigger's condition, or would without the run's own changes. Before the
// first step it disregards all workflows, because those that one edit starts run in no particular order.
func stillHolds(x *execution) (holds bool, err error) {
	p, s := x.program, x.scope
	if p.condition == nil || x.state.followsWait() && sharesField(x.step.condition.Paths(), p.condition.Paths()) {
		return true, nil // such a branch says what to do in either case
	}
	if p.condition.ReadsPrevious() {
		trigger := store.Event{EventPosition: store.EventPosition{Rev: x.state.Origin.Rev}, Record: x.record.Ref()}
		if s.was, _, err = x.rd.Events().Change(trigger); errors.Is(err, store.ErrHistoryTrimmed) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	if holds, err = p.appliesTo(s); holds || err != nil {
		return holds, err
	}
	isOwn := func(actor string) bool {
		return actor == actorOf(p.Name) || len(x.state.Log) == 0 && crm.IsWorkflowActor(actor)
	}
	if s.record, err = withoutEditsBy(x, isOwn); err != nil {
		return false, err
	}
	if holds, err = p.appliesTo(s); holds || err != nil || len(x.state.Log) == 0 {
		return holds, err
	}
	changed, err := othersMayHaveChanged(x, p.condition.Paths())
	return !changed, err
}

func sharesField(a, b []*query.Path) bool {
	return slices.ContainsFunc(a, func(p *query.Path) bool {
		return slices.ContainsFunc(b, func(q *query.Path) bool { return p.Entity.ID == q.Entity.ID && p.Field.ID == q.Field.ID })
	})
}

// withoutEditsBy returns the run's record without the changes that some actors have made since the trigger, including
// the values derived from them.
func withoutEditsBy(x *execution, isIgnored func(actor string) bool) (*crm.Record, error) {
	out, byOthers := x.record.Clone(), map[crm.FieldID]bool{}
	history, err := x.rd.History(x.record)
	for r := x.record; r.Stamp.Rev > x.state.Origin.Rev && len(history) > 0; history = history[1:] {
		before, ignored := r.BeforeLastChange(history[0]), isIgnored(r.Stamp.Actor)
		ev, _ := store.EventOf(x.entity, before, r)
		for _, f := range ev.Fields {
			if byOthers[f] = byOthers[f] || !ignored; !byOthers[f] {
				out.SetCell(crm.Cell{Field: f, Value: before.Value(f)})
			}
		}
		if ignored && out.Stamp == r.Stamp { // for updated_at
			out.Stamp = before.Stamp
		}
		r = before
	}
	return out, err
}

// othersMayHaveChanged is false if only time or the run's own steps can have changed what the paths read. Related records
// and segments have no history to compare, so they count as changed unless a step has written their entity.
func othersMayHaveChanged(x *execution, paths []*query.Path) (bool, error) {
	wrote := func(e *crm.Entity) bool {
		return slices.ContainsFunc(x.state.Log, func(done api.WorkflowStepResult) bool { return x.program.steps[done.Path].writes(e) })
	}
	cells, err := x.cellsOf(paths)
	for _, c := range cells {
		changed, changeErr := !wrote(c.entity), error(nil)
		if c.record != nil && c.field.ID == crm.FieldUpdatedAt {
			changed = c.record.Stamp.Rev > x.state.Origin.Rev && c.record.Stamp.Actor != actorOf(x.program.Name)
		} else if c.record != nil {
			_, changed, changeErr = c.changeSince(x.rd, max(x.started, x.state.Origin.Rev), actorOf(x.program.Name))
		}
		if changed || changeErr != nil {
			return changed, cmp.Or(err, changeErr)
		}
	}
	isSegment := func(p *query.Path) bool {
		return p.Predicate != nil && p.Predicate.Related.Entity == nil && !wrote(p.Entity)
	}
	return slices.ContainsFunc(paths, isSegment), err
}
