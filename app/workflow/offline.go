package workflow

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// expectedRuns returns the runs on a record that a branch expects the masters to start: for its pending edits, and for
// dates that have passed. It leaves out a workflow whose condition the branch cannot evaluate.
func expectedRuns(v viewer, ref crm.RecordRef) (triggered, timers []api.WorkflowRun, err error) {
	r, err := v.rd.Record(ref.Entity, ref.ID)
	if r == nil || r.Deleted {
		return nil, nil, err
	}
	ev, evErr := v.rd.Events().Pending(r)
	all, err := allWorkflows(v.rd)
	for _, w := range all {
		p, err := programOf(v.rd.Schema(), w.Record)
		if err != nil || !w.enabled() || p.entity.ID != r.Entity {
			continue
		}
		run := func(id crm.RecordID, at time.Time) api.WorkflowRun {
			return api.WorkflowRun{ID: id.String(), Workflow: p.Name, Label: cmp.Or(p.Label, p.Name), Version: w.version(),
				Entity: p.Entity, Record: r.ID.String(), State: "requested", StartedAt: at, Time: at}
		}
		if fires, _ := p.firesOn(v.rd, ev, v.now); fires {
			triggered = append(triggered, run(w.ID.Derive("pending "+r.ID.String()), ev.At.Time()))
		}
		due := p.dueAt(r)
		if due.IsZero() || due.After(v.now) {
			continue
		}
		id := timedRunID(w.ID, r, r.Value(p.fields[0]).String())
		started, err := v.rd.Record(crm.EntityQueuedJob, id)
		switch holds, _ := p.appliesTo(p.scope(v.rd, r, v.now)); {
		case err != nil:
			return nil, nil, err
		case !holds || started != nil:
		case ev.Rev == crm.Pending && p.movesTimer(v.rd, ev, v.now) && p.firesForPastDate(v.rd, r, ev, v.now):
			triggered = append(triggered, run(id, ev.At.Time()))
		case v.now.Sub(due) > queue.Retention: // its run may have been deleted
		case due.After(w.Stamp.HLC.Time()) && due.After(r.Value(crm.FieldCreatedAt).Time()):
			timers = append(timers, run(id, due))
		}
	}
	return triggered, timers, cmp.Or(err, evErr)
}

// whileOffline adds the timers that have come due since the last sync, and shows that due runs wait for head office.
func whileOffline(runs, timers []api.WorkflowRun, lastSync time.Time) []api.WorkflowRun {
	for i, run := range runs {
		if run.State == "running" {
			runs[i].State = "requested"
		}
	}
	timers = slices.DeleteFunc(timers, func(t api.WorkflowRun) bool { return t.Time.Before(lastSync) })
	return slices.Insert(runs, 0, timers...)
}
