package workflow

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// An approval is the state of an approval step.
type approval struct {
	Users    []string  `json:"users"` // IDs of the users who have a task
	Until    time.Time `json:"until"`
	Decision string    `json:"decision,omitempty"`
	By       string    `json:"by,omitempty"`
	Asked    baseline  `json:"asked"`              // when the approvers were last asked
	Outdated bool      `json:"outdated,omitempty"` // they have yet to be notified that a decision was for older values
}

var outcomeLabels = map[string]string{resultApproved: "Approved", resultRejected: "Rejected", resultExpired: "Expired"}

// awaitApproval makes sure that each current approver has an open task. Later it completes the tasks and notifies the
// record's owner of the outcome. The result is "" until then.
func awaitApproval(x *execution) (result string, err error) {
	a := cmp.Or(x.state.Approval, &approval{Until: x.step.duration.After(x.now).UTC().Truncate(time.Millisecond)})
	switch {
	case a.Decision != "" || !x.now.Before(a.Until):
		result = cmp.Or(a.Decision, resultExpired)
		// A completed task alone would look like an approval.
		note := mentionOwner(x.scope)
		if result == resultApproved {
			err = saveApproval(x)
		}
		m := message{kind: "note", key: "outcome", subject: x.step.labeled(outcomeLabels[result]), body: mergeText{{text: a.By}}}
		return result, cmp.Or(err, m.add(x, 1, note), completeTasks(x.rd, x.req, x.run, *x.state))
	case len(x.to) == 0:
		return "", stepError("no approver is an active user who can read the record; add one")
	case x.state.Approval == nil:
		a.Asked, err = baselineOf(x.scope)
		x.state.Since = cmp.Or(x.state.Since, a.Asked.Rev)
	case a.Outdated:
		a.Outdated = false
		err = mention(x, message{kind: "note", key: fmt.Sprint(a.Asked.Rev), subject: x.step.labeled("Changed, approve again")})
	}
	if err != nil {
		return "", err
	}
	former := a.Users
	a.Users, x.state.Approval = nil, a
	for _, r := range x.to {
		user := r.record.ID.String()
		id := effectID(x.run, x.step.path, user)
		a.Users, former = append(a.Users, user), slices.DeleteFunc(former, func(u string) bool { return u == user })
		if exists, err := setTaskDone(x.rd, x.req, id, false); err != nil {
			return "", err
		} else if !exists {
			task := map[string]crm.Value{field.Owner: crm.LinkValue(r.record.ID), field.DueDate: crm.DateValue(x.now),
				field.ExternalID: crm.TextValue(taskKeyPrefix + x.run.String() + "/" + id.String()[:8])}
			if err := x.step.message("task", user).add(x, len(x.to), task); err != nil {
				return "", err
			}
		}
	}
	return "", completeTasks(x.rd, x.req, x.run, runState{Step: x.step.path, Approval: &approval{Users: former}})
}

// alertIfNoApprover tells the admins why they are asked in place of the step's approvers.
func alertIfNoApprover(a *app.App, x *execution) error {
	named, err := eligibleRecipients(x.scope, x.step, x.step.to)
	if len(named) == 0 && err == nil {
		a.AlertFailing("the workflow " + x.program.Name + " has requests without an active approver. " +
			"They are now tasks of the admins. Decide them, or add an approver")
	}
	return err
}

// changesAccess reports whether an event may change what a user can approve.
func changesAccess(users *crm.Entity, ev store.Event) bool {
	changed := func(c cell) bool { return slices.Contains(ev.Fields, c.field.ID) }
	return ev.Record.Entity == users.ID && (ev.Kind != store.EventUpdated ||
		slices.ContainsFunc(cellsNamed(users, nil, field.Active, field.Roles, field.Site, field.Team, field.Successor), changed))
}

// wakeReassigned continues up to opsPerEdit runs whose approvers are no longer the users who have their tasks.
func wakeReassigned(t *trigger) error {
	filter := queue.Filter{Group: t.ID, Kind: kindRun, State: api.QueuedWaiting, Since: t.now.Add(time.Second)}
	isUser := func(r recipient, id string) bool { return r.record.ID.String() == id }
	for {
		page, err := queue.Find(t.rd, filter)
		for _, rec := range page.Records {
			j := queue.Job{Record: rec}
			a := payloadOf[runState](j).Approval
			if a == nil || len(t.req.Ops) == opsPerEdit {
				continue
			}
			x, err := viewer{rd: t.rd, now: t.now}.approvalOf(j)
			if err != nil || !slices.EqualFunc(x.to, a.Users, isUser) { // the run reports the error
				j.Update(t.rd, t.req, queue.Values{crm.JobTime: crm.InstantValue(t.now)})
			}
		}
		if filter.Cursor = page.Next; err != nil || page.Next == "" || len(t.req.Ops) == opsPerEdit {
			return err
		}
	}
}

// mentionOwner returns the values of a note that notifies the record's owner, if it has one.
func mentionOwner(s scope) map[string]crm.Value {
	note := map[string]crm.Value{}
	if owner := s.rd.Row(s.record).Value(field.Owner); !owner.IsNull() {
		note[field.Mentions] = crm.ChoicesValue(owner.String())
	}
	return note
}

// setTaskDone completes or reopens a task, unless it is deleted.
func setTaskDone(rd *store.Reader, req *crm.Request, id crm.RecordID, done bool) (exists bool, err error) {
	task, err := rd.Record(catalog.Activity, id)
	if task != nil && !task.Deleted && rd.Row(task).Value(field.Done).Bool() != done {
		queue.Update(rd, req, task, activityValues(rd, map[string]crm.Value{field.Done: crm.BoolValue(done)}))
	}
	return task != nil, err
}

// taskKeyPrefix starts the external ID of an approval task, and is followed by the ID of its run.
const taskKeyPrefix = "approval/"

// completeTasks marks the open tasks of a run's approval, if it has one, as done.
func completeTasks(rd *store.Reader, req *crm.Request, run crm.RecordID, state runState) error {
	if state.Approval == nil {
		return nil
	}
	for _, user := range state.Approval.Users {
		if _, err := setTaskDone(rd, req, effectID(run, state.Step, user), true); err != nil {
			return err
		}
	}
	return nil
}

// A review is what one user sees of an approval request.
type review struct {
	scope       // with the user's Reader
	cells       []cell
	fingerprint string
}

// reviewOf gives the same result at the viewer's node and at a master, if they have the same values.
func reviewOf(v viewer, x *execution) (r review, err error) {
	r.scope = x.scope
	if r.rd, err = v.rd.AsAuthor(access.Author{Actor: v.actor, Node: v.node}); err != nil {
		return r, err
	}
	if r.record, err = r.rd.Record(x.record.Entity, x.record.ID); r.record != nil {
		r.cells, err = coveredCells(r.scope, x.step.coverage)
	} else { // the viewer has only break-glass access
		r.record = x.record
	}
	r.fingerprint = fingerprintOf(x.run, x.step.path, r.cells)
	return r, err
}

// values returns the values that are not empty or have changed since a revision.
func (r review) values(since crm.Rev, workflow string) (out []api.WorkflowValue, err error) {
	for _, c := range r.cells {
		text := func(v crm.Value) string {
			s, displayErr := r.display(c.field, c.field.Display(v))
			err = cmp.Or(err, displayErr)
			return s
		}
		previous, changed, historyErr := c.changeSince(r.rd, since, actorOf(workflow))
		v := api.WorkflowValue{Entity: c.entity.Name, Record: c.record.ID.String(), Field: c.field.Name, Value: text(c.value())}
		if err = cmp.Or(err, historyErr); changed {
			v.Changed, v.Previous = true, text(previous)
		}
		if changed || v.Value != "" {
			out = append(out, v)
		}
	}
	return out, err
}

// checkSeen returns the fingerprint of the current values, or a crm.CodeConflict error if the viewer saw other ones.
// Without a fingerprint, the viewer is taken to have seen those with which the approvers were last asked.
func checkSeen(v viewer, x *execution, fingerprint string) (string, error) {
	r, err := reviewOf(v, x)
	if err != nil || fingerprint == r.fingerprint {
		return fingerprint, err
	}
	if fingerprint != "" {
		return "", &crm.Error{Code: crm.CodeConflict, Message: "the record has changed since you opened the request; review the new values and decide again"}
	}
	if changed, err := x.state.Approval.Asked.differs(r.scope, r.cells, x.program.Name); !changed || err != nil {
		return r.fingerprint, err
	}
	const advice = "the record has changed since the request; review it with `tradepost workflow history %s %s`, and give its fingerprint"
	return "", &crm.Error{Code: crm.CodeConflict, Item: "fingerprint", Message: fmt.Sprintf(advice, x.entity.Name, x.record.ID)}
}
