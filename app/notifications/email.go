package notifications

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/company"
	"github.com/tradepost-crm/tradepost/app/outgoing"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// emailInterval is the time between scans, and so the minimum between two emails to a user.
	emailInterval = time.Minute
	// dueTaskDelay keeps the email about the tasks of a day from arriving at midnight.
	dueTaskDelay = 7 * time.Hour
	maxEmailed   = 1000 // keys that are remembered for a user
)

// SetEmail selects the notifications that the caller gets by email from now on.
func SetEmail(ctx context.Context, c *app.Call, in api.NotificationEmail) (app.Written, error) {
	values := api.Fields{field.EmailNotifications: in.Email, field.Locale: i18n.AppTexts(i18n.PreferredLanguages("", c.Languages)...).Language}
	switch in.Email {
	case api.EmailReminders, api.EmailAll:
	case api.EmailNone:
		values[field.EmailNotifications] = nil
	default:
		return app.Written{}, app.Invalid("email", "specify none, reminders or all")
	}
	return patchState(ctx, c, "notification.subscribe", values)
}

// EmailTask emails each unread notification at most once to the users who ask for it. One email has all of a user's
// notifications since the previous one.
func EmailTask() queue.Task {
	return queue.Task{Kind: "notification", Interval: emailInterval, Outbound: true, Urgent: true,
		NewScanner: func() queue.Scanner { return queueEmails }, Run: sendEmail}
}

// An emailJob has only keys, so that it needs no erasure, and permissions apply when it is sent.
type emailJob struct {
	User string   `json:"user"`
	Keys []string `json:"keys"`
}

func queueEmails(ctx context.Context, c *app.Call) ([]queue.Work, error) {
	var subscribers []state
	err := queue.Read(ctx, c, func(rd *store.Reader) error {
		settings, err := company.MailOf(rd, c.App.Env())
		if err == nil && settings.Ready() == nil {
			subscribers, err = findSubscribers(rd)
		}
		return err
	})
	for _, s := range subscribers {
		err = errors.Join(err, s.queueEmail(ctx, c))
	}
	return nil, err
}

func findSubscribers(rd *store.Reader) (out []state, err error) {
	e := rd.Schema().EntityByID(catalog.NotificationState)
	if e == nil {
		return nil, nil
	}
	for rec, err := range rd.Scan(e) {
		if err != nil {
			return nil, err
		}
		if !e.Row(rec).Has(field.EmailNotifications) {
			continue
		}
		if s, ok, err := findSubscriber(rd, e.Row(rec).Text(field.User)); err != nil {
			return nil, err
		} else if ok && s.id == rec.ID {
			out = append(out, s)
		}
	}
	return out, nil
}

// findSubscriber returns the state of the user with an ID, and whether they get email.
func findSubscriber(rd *store.Reader, userID string) (s state, ok bool, err error) {
	id, _ := crm.ParseRecordID(userID) // no user has the zero ID
	user, err := rd.Record(catalog.User, id)
	if user == nil {
		return s, false, err
	}
	s, err = stateOf(rd, user)
	return s, s.Has(field.EmailNotifications) && work.IsActive(rd.Schema(), user) && access.NeedsAuthorization(s.user.Text(field.Email)), err
}

// asUser returns a call with the user's permissions. It needs no limit to the branch where they subscribed, because
// the email goes to their own address, which no branch can change.
func (s state) asUser(a *app.App) *app.Call {
	return a.BeginSend(app.DeferredCaller(access.Author{Actor: s.user.Text(field.Email), Node: a.Env().Self}), "notification")
}

// eventsToEmail returns the notifications that the user wants by email, including those that were sent.
func (s state) eventsToEmail(rd *app.Reader) ([]event, error) {
	setting := s.Cell(field.EmailNotifications)
	list := notificationsOf
	if setting.Value.Str() == api.EmailReminders {
		list = remindersOf
	}
	events, err := list(rd)
	return slices.DeleteFunc(events, func(ev event) bool {
		at, since := ev.at, setting.Stamp.HLC.Time()
		if ev.kind == "due" {
			at = at.Add(dueTaskDelay)
			if setAt := rd.Row(ev.record).Cell(field.DueDate).Stamp.HLC.Time(); setAt.After(at) {
				return true // whoever set the date knows, and an assignment has its own notification
			}
		}
		return ev.read || at.Before(since) || at.After(rd.App.Now())
	}), err
}

func remindersOf(rd *app.Reader) ([]event, error) {
	f, err := newFinder(rd)
	if f == nil || err != nil {
		return nil, err
	}
	return f.collect(f.reminders, f.dueTasks)
}

// queueEmail queues a job and marks its notifications as emailed in one edit.
func (s state) queueEmail(ctx context.Context, c *app.Call) error {
	events, err := app.Query(ctx, s.asUser(c.App), s.eventsToEmail)
	if len(events) == 0 || err != nil {
		return err
	}
	return queue.Edit(ctx, c, "job.enqueue", func(rd *store.Reader, req *crm.Request) error {
		var emailed []string
		rec, err := rd.Record(crm.EntityNotificationMail, s.id)
		if rec != nil {
			emailed = strings.Fields(rec.Value(crm.NotificationMailKeys).Str())
		}
		job := emailJob{User: s.user.Record.ID.String()}
		for _, ev := range events {
			if !slices.Contains(emailed, ev.key()) {
				job.Keys = append(job.Keys, ev.key())
			}
		}
		if len(job.Keys) == 0 || err != nil {
			return err
		}
		values := queue.Values{crm.NotificationMailKeys: crm.TextValue(strings.Join(remember(emailed, events, c.App.Now()), " "))}
		if rec == nil {
			req.Ops = append(req.Ops, values.Op(crm.OpCreate, crm.EntityNotificationMail, s.id))
		} else {
			queue.Update(rd, req, rec, values)
		}
		spec := EmailTask().Spec(c.App.NewID().String(), queue.JSON(job), c.App.Now())
		return cmp.Or(spec.Put(rd, req), queue.Activate(rd, req))
	})
}

// remember returns the keys of the events and the latest of the sorted earlier keys.
func remember(keys []string, events []event, now time.Time) []string {
	keys = keys[countExpired(keys, maxEmailed-len(events), now):]
	for _, ev := range events {
		keys = append(keys, ev.key())
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func sendEmail(ctx context.Context, a *queue.Attempt) error {
	var job emailJob
	if err := json.Unmarshal(a.Payload(), &job); err != nil {
		return err
	}
	var s state
	var subscribed bool
	err := queue.Read(ctx, a.Call, func(rd *store.Reader) (err error) {
		s, subscribed, err = findSubscriber(rd, job.User)
		return err
	})
	var notice *outgoing.Notice
	if subscribed && err == nil {
		notice, err = s.compose(ctx, a.Call.App, job.Keys)
	}
	switch {
	case err != nil:
		return err
	case notice == nil:
		return a.End(ctx, queue.Result{Canceled: true})
	}
	return notice.Send(ctx, a, nil)
}
