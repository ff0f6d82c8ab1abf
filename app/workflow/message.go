package workflow

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/internal/mail"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on the text that a step copies to activities, so that the step fits in one edit.
const (
	maxBodyBytes       = 16 << 10 // for all of a step's activities together
	maxRecipientsBytes = 4000
)

// activityValues converts the values of an activity, by field name.
func activityValues(rd *store.Reader, named map[string]crm.Value) queue.Values {
	e, v := rd.Schema().EntityByID(catalog.Activity), queue.Values{}
	for name, value := range named {
		if f := e.Field(name); f != nil && !f.Retired {
			v[f.ID] = value
		}
	}
	return v
}

// activityDefaults dates an activity and links it to the record. If activities cannot link to that entity, it uses the
// record's account or lead.
func activityDefaults(s scope) (queue.Values, error) {
	named := map[string]crm.Value{"at": crm.InstantValue(s.now)}
	if f := s.rd.Schema().EntityByID(catalog.Activity).Field(s.entity.Name); f != nil && f.Target == s.entity.Name {
		named[f.Name] = crm.LinkValue(s.record.ID)
		return activityValues(s.rd, named), nil
	}
	for name, e := range map[string]crm.EntityID{"account": catalog.Account, "lead": catalog.Lead} {
		root, err := s.rd.Record(e, s.record.Root)
		if err != nil {
			return nil, err
		}
		if root != nil && !root.Deleted {
			named[name] = crm.LinkValue(root.ID)
		}
	}
	return activityValues(s.rd, named), nil
}

// addMessage creates one of up to count activities with the step's subject and body.
func addMessage(x *execution, kind, key string, count int, named map[string]crm.Value) crm.Op {
	named["kind"], named["subject"], named["body"] = crm.ChoiceValue(kind), crm.TextValue(x.subject), crm.TextValue(clip(x.body, maxBodyBytes/count))
	return x.create(x.rd.Schema().EntityByID(catalog.Activity), effectID(x.run, x.step.path, key), activityValues(x.rd, named))
}

// notify adds a note that mentions the recipients. Those who cannot read another user's note get their own.
func notify(x *execution) (result string, err error) {
	if len(x.to) == 0 {
		return resultNoRecipient, nil
	}
	owner := func(r recipient) map[string]crm.Value {
		return map[string]crm.Value{"owner": crm.LinkValue(r.record.ID)}
	}
	shared := new(activityValues(x.rd, owner(x.to[0])).Op(crm.OpCreate, catalog.Activity, x.run)).Draft()
	shared.Territory = x.record.Territory
	mentions := map[recipient][]string{} // by the owner of the note
	for _, r := range x.to {
		noteOwner := r
		if ok, err := r.canRead(x.scope, shared); err != nil {
			return "", err
		} else if ok {
			noteOwner = x.to[0]
		}
		mentions[noteOwner] = append(mentions[noteOwner], r.record.ID.String())
	}
	for r, users := range mentions {
		note := owner(r)
		note["mentions"] = crm.ChoicesValue(users...)
		addMessage(x, "note", r.record.ID.String(), len(mentions), note)
	}
	return "", nil
}

// An approval is the state of an approval step.
type approval struct {
	Users    []string  `json:"users"` // IDs of the users who have a task
	Until    time.Time `json:"until"`
	Decision string    `json:"decision,omitempty"`
	By       string    `json:"by,omitempty"`
}

var outcomeLabels = map[string]string{resultApproved: "Approved", resultRejected: "Rejected", resultExpired: "Expired"}

// awaitApproval makes sure that each current approver has an open task. Later it completes the tasks and notifies the
// record's owner of the outcome. The result is "" until then.
func awaitApproval(x *execution) (result string, err error) {
	a := cmp.Or(x.state.Approval, &approval{Until: x.step.duration.after(x.now).UTC().Truncate(time.Millisecond)})
	switch {
	case a.Decision != "" || !x.now.Before(a.Until):
		result = cmp.Or(a.Decision, resultExpired)
		// A completed task alone would look like an approval.
		x.subject, x.body = clip(outcomeLabels[result]+": "+x.subject, maxSubjectBytes), a.By
		note := map[string]crm.Value{}
		if owner := fieldValue(x.rd, x.record, "owner"); !owner.IsNull() {
			note["mentions"] = crm.ChoicesValue(owner.String())
		}
		addMessage(x, "note", "outcome", 1, note)
		return result, completeTasks(x.rd, x.req, x.run, *x.state)
	case len(x.to) == 0:
		return "", stepError("no approver is an active user who can read the record; add one")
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
			addMessage(x, "task", user, len(x.to), map[string]crm.Value{"owner": crm.LinkValue(r.record.ID), "due_date": crm.DateValue(x.now),
				"external_id": crm.TextValue(taskKeyPrefix + x.run.String() + "/" + id.String()[:8])})
		}
	}
	return "", completeTasks(x.rd, x.req, x.run, runState{Step: x.step.path, Approval: &approval{Users: former}})
}

// setTaskDone completes or reopens a task, unless it is deleted.
func setTaskDone(rd *store.Reader, req *crm.Request, id crm.RecordID, done bool) (exists bool, err error) {
	task, err := rd.Record(catalog.Activity, id)
	if task != nil && !task.Deleted && fieldValue(rd, task, "done").Bool() != done {
		queue.Update(rd, req, task, activityValues(rd, map[string]crm.Value{"done": crm.BoolValue(done)}))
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

// A mailState is what is known about the email to one recipient.
type mailState string

const (
	mailUnknown mailState = "unknown" // it may have been sent
	mailSent    mailState = "sent"
	mailLogged  mailState = "logged" // sent, and on the timeline
)

// mailKey identifies a recipient within a run without storing the address.
func mailKey(run crm.RecordID, r recipient) string {
	return run.Derive(crm.FoldCase(r.address)).String()[:8]
}

// sendEmails sends the current step's email to each recipient at most once. It saves the recipient before it contacts
// the mail server, and removes it again only if the email was certainly not accepted. One failure does not affect the
// other recipients.
func sendEmails(ctx context.Context, a *queue.Attempt) (failure error) {
	var x *execution
	err := queue.Read(ctx, a.Call, func(rd *store.Reader) (err error) {
		if x, err = loadExecution(rd, new(crm.Request), a.Job, a.Call.App.Now()); err != nil {
			return err
		}
		return x.resolve()
	})
	if err != nil || len(x.to) == 0 {
		return err
	}
	sender, err := company.MailSender(ctx, a.Call.App)
	if err != nil {
		return err
	}
	if x.state.Mail == nil {
		x.state.Mail = map[string]mailState{}
	}
	save := func() error { return a.Checkpoint(ctx, queue.Result{Payload: queue.JSON(x.state)}) }
	for _, r := range x.to {
		key := mailKey(a.ID, r)
		if _, tried := x.state.Mail[key]; tried {
			continue
		}
		x.state.Mail[key] = mailUnknown
		if err := save(); err != nil {
			return err
		}
		err := sender.Send(ctx, mail.Message{To: []string{r.address}, Subject: x.subject, Text: x.body})
		if err == nil {
			x.state.Mail[key] = mailSent
		} else if !mail.MayBeDelivered(err) {
			delete(x.state.Mail, key)
			failure = err
		}
		if err := save(); err != nil {
			return err
		}
	}
	if failure == nil {
		return nil
	}
	return cmp.Or(a.Save(ctx, func(rd *store.Reader, req *crm.Request) (queue.Result, error) {
		current, err := loadExecution(rd, req, a.Job, a.Call.App.Now())
		if err != nil {
			return queue.Result{}, err
		}
		current.to, current.subject, current.body, current.activity = x.to, x.subject, x.body, x.activity
		logEmail(current)
		return queue.Result{Payload: queue.JSON(current.state), Running: true}, nil
	}), failure)
}

// logEmail puts the email on the timeline. It has no direction, so it does not count as the first response to a case.
func logEmail(x *execution) (result string) {
	var sent []string
	for _, r := range x.to {
		if key := mailKey(x.run, r); x.state.Mail[key] == mailSent {
			sent, x.state.Mail[key] = append(sent, r.address), mailLogged
		}
	}
	if len(sent) > 0 {
		addMessage(x, "email", sent[0], 1, map[string]crm.Value{"recipients": crm.TextValue(clip(strings.Join(sent, ", "), maxRecipientsBytes)), "done": crm.BoolValue(true)})
	}
	switch {
	case slices.Contains(slices.Collect(maps.Values(x.state.Mail)), mailUnknown):
		return resultUnknown
	case len(x.state.Mail) == 0 && len(x.to) == 0:
		return resultNoRecipient
	}
	return ""
}
