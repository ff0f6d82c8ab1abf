// Package notifications tells a user what needs their attention: mentions, assignments, due tasks and changes to
// the records that they follow or own.
//
// Notifications are computed from the records on each call. Edits therefore write nothing extra, an offline branch
// notifies like any other node, and permissions apply as they do to the records. Only read marks and subscriptions
// are stored. A user can subscribe to notifications by email, and to their calendar.
package notifications

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
)

const (
	window       = 30 * 24 * time.Hour // older events are not reported
	maxItems     = 100                 // notifications in a list
	maxAssigned  = 20                  // assignments per entity, so that a mass update does not hide everything else
	maxExamined  = 200                 // records that one query returns
	maxFollowing = 500                 // followed records that are checked, the latest first
)

// List returns the caller's notifications of the last 30 days, newest first, and at most 100. A caller who is not
// a user has none.
func List(rd *app.Reader, _ app.None) (out api.Items[api.Notification], err error) {
	events, err := notificationsOf(rd)
	if err != nil {
		return out, err
	}
	for _, ev := range events {
		update, err := describe(rd, ev)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, api.Notification{Key: ev.key(), Kind: ev.kind, Unread: !ev.read, Update: update})
	}
	return out, nil
}

// Count returns how many of the caller's notifications are unread. It discloses no record, so clients can poll it.
func Count(rd *app.Reader, _ app.None) (out api.NotificationCount, err error) {
	rd.MarkRoutine()
	events, err := notificationsOf(rd)
	for _, ev := range events {
		if !ev.read {
			out.Unread++
		}
	}
	return out, err
}

func notificationsOf(rd *app.Reader) ([]event, error) {
	f, err := newFinder(rd)
	if f == nil || err != nil {
		return nil, err
	}
	return f.collect(
		f.mentions, f.assignments, f.replies, f.lostClaims, f.reminders, f.dueTasks, f.undelivered, f.heldEmail, f.followedChanges,
		f.brokenMailboxes,
	)
}

// collect returns the newest events of the sources, with their read marks.
func (f *finder) collect(sources ...func() ([]event, error)) (events []event, err error) {
	type occurrence struct {
		record crm.RecordRef
		at     int64
	}
	seen := map[occurrence]bool{}
	for _, source := range sources {
		found, err := source()
		if err != nil {
			return nil, err
		}
		for _, ev := range found { // a note that mentions the user on a followed record is reported once
			if o := (occurrence{ev.record.Ref(), ev.at.UnixNano()}); !seen[o] {
				seen[o], events = true, append(events, ev)
			}
		}
	}
	events = newest(events, maxItems)
	s, err := callerState(f.rd)
	read := s.readKeys()
	for i := range events {
		_, events[i].read = slices.BinarySearch(read, events[i].key())
	}
	return events, err
}

// newest sorts the events, in the same order on every node, and returns the first n.
func newest(events []event, n int) []event {
	slices.SortFunc(events, func(a, b event) int {
		if c := b.at.Compare(a.at); c != 0 {
			return c
		}
		return cmp.Or(bytes.Compare(b.record.ID[:], a.record.ID[:]), strings.Compare(a.kind, b.kind))
	})
	return events[:min(n, len(events))]
}

func isByForm(s crm.Stamp) bool { return strings.HasPrefix(s.Actor, crm.FormActorPrefix) }

// addressedEvent returns the event for an edit that names a user. If a web form made it, it is a customer's request.
func addressedEvent(kind string, rec *crm.Record, s crm.Stamp) event {
	if isByForm(s) {
		return event{kind: "request", record: rec, at: rec.Value(crm.FieldCreatedAt).Time()}
	}
	return event{kind: kind, record: rec, at: s.HLC.Time(), by: s.Actor}
}

func (f *finder) mentions() (out []event, err error) {
	found, err := f.listInherited("activity", "-created_at", "%q in mentions", f.recent(field.CreatedAt))
	for _, rec := range found {
		c := f.rd.Row(rec).Cell(field.Mentions)
		if f.byOther(rec, c.Stamp) && (isByForm(c.Stamp) || slices.Contains(c.Value.Set(), f.user.String())) {
			out = append(out, addressedEvent("mention", rec, c.Stamp))
		}
	}
	return out, err
}

func (f *finder) assignments() (out []event, err error) {
	for _, e := range f.rd.Schema().Entities {
		if p := work.Of(e); p == nil || !p.NotifiesOwner {
			continue
		}
		found, err := f.listField(field.Owner, maxExamined, e.Name, "-updated_at", f.mine(), work.Open(e), f.recent(field.UpdatedAt))
		if err != nil {
			return nil, err
		}
		var events []event
		for _, rec := range found {
			s := f.rd.Row(rec).Cell(field.Owner).Stamp
			if !f.byOther(rec, s) || isHistorical(rec, s) { // as with most, so they are not read whole
				continue
			}
			if rec, err = f.rd.Record(e.ID, rec.ID); err != nil {
				return nil, err
			}
			if !rec.IsMigrated(s) {
				events = append(events, addressedEvent("assignment", rec, s))
			}
		}
		out = append(out, newest(events, maxAssigned)...)
	}
	return out, nil
}

// isHistorical reports whether the edit with stamp s created the record with a date in the past, as a migration does.
func isHistorical(rec *crm.Record, s crm.Stamp) bool {
	created := rec.Cell(crm.FieldCreatedAt)
	return created != nil && sameEdit(created.Stamp, s) && s.HLC.Time().Sub(created.Value.Time()) > time.Hour
}

func (f *finder) reminders() (out []event, err error) {
	found, err := f.list("activity", "-remind_at", f.mine(), "done != true", f.recent(field.RemindAt), "remind_at <= "+instant(f.now))
	for _, rec := range found {
		if at := f.rd.Row(rec).Cell(field.RemindAt).Value.Time(); !f.migratedAfter(rec, field.RemindAt, at) {
			out = append(out, event{kind: "reminder", record: rec, at: at})
		}
	}
	return out, err
}

// dueTasks reports an open task from the start of its due date in the caller's time zone.
func (f *finder) dueTasks() (out []event, err error) {
	today := crm.DateValue(f.now)
	dueFilter := fmt.Sprintf("due_date > date(%q) && due_date <= date(%q)", crm.DateValue(f.since), today)
	found, err := f.list("activity", "-due_date", f.mine(), work.OpenTasks, dueFilter)
	for _, rec := range found {
		due := f.rd.Row(rec).Cell(field.DueDate).Value
		if at := crm.StartOfDay(due, f.now.Location()); !f.migratedAfter(rec, field.DueDate, at.AddDate(0, 0, 1)) {
			out = append(out, event{kind: "due", record: rec, at: at, day: due})
		}
	}
	return out, err
}

// undelivered reports the emails and faxes of the user and their predecessors that did not, or may not, reach a recipient.
// That includes the transactional emails of workflows about the user's records.
func (f *finder) undelivered() (out []event, err error) {
	const failed = `delivery in ["failed", "bounced", "unknown"]`
	recent := f.recent(field.UpdatedAt)
	found, ownErr := f.listInherited("activity", "-updated_at", failed+" && owner == %q", recent)
	const byWorkflow = `owner == null && workflow_step != null && marketing != true`
	automatic, err := f.listRare(maxExamined, "activity", "-updated_at", failed, recent, byWorkflow)
	if err = cmp.Or(err, ownErr); err != nil {
		return nil, err
	}
	for _, rec := range automatic {
		if owner, err := ownerOfSubject(f.rd, rec); err != nil {
			return nil, err
		} else if owner == f.user {
			found = append(found, rec)
		}
	}
	for _, rec := range found {
		if s := f.rd.Row(rec).Cell(field.Delivery).Stamp; f.byOther(rec, s) {
			out = append(out, event{kind: "undelivered", record: rec, at: s.HLC.Time()})
		}
	}
	return out, err
}

// ownerOfSubject returns the owner of an activity's most specific linked record that has one, or zero.
func ownerOfSubject(rd *app.Reader, activity *crm.Record) (crm.RecordID, error) {
	for _, link := range []string{
		field.Case, field.Invoice, field.Order, field.Quote, field.Opportunity, field.Lead, field.Contact, field.Account,
	} {
		if r, err := template.Linked(rd.Reader, rd.Row(activity), link); err != nil || r.Has(field.Owner) {
			return r.Link(field.Owner), err
		}
	}
	return crm.RecordID{}, nil
}

// followedChanges reports, for each followed record, the last change by someone else and the activities that
// others have logged, since the user began to follow it.
func (f *finder) followedChanges() (out []event, err error) {
	follows, err := f.follows()
	if err != nil {
		return nil, err
	}
	since, ids := map[crm.RecordID]time.Time{}, map[string][]crm.RecordID{}
	for _, b := range follows {
		since[b.Record.ID], ids[b.Entity.Name] = b.AddedAt(), append(ids[b.Entity.Name], b.Record.ID)
		if ev, ok := f.lastChange(b.Record); ok && !ev.at.Before(b.AddedAt()) {
			out = append(out, ev)
		}
	}
	for _, link := range activityLinks {
		found, err := f.linkedTo("activity", link, ids[link], field.CreatedAt)
		if err != nil {
			return nil, err
		}
		for _, rec := range found {
			if c := f.rd.Row(rec).Cell(link); f.byOther(rec, c.Stamp) && !c.Stamp.HLC.Time().Before(since[c.Value.Link()]) {
				out = append(out, event{kind: "follow", record: rec, at: c.Stamp.HLC.Time(), by: c.Stamp.Actor})
			}
		}
	}
	return out, nil
}

// follows returns the live records that the user follows.
func (f *finder) follows() ([]records.Bookmark, error) {
	if f.rd.Schema().Entity("follow") == nil {
		return nil, nil
	}
	all, err := records.Follows.Of(f.rd)
	all = slices.DeleteFunc(all, func(b records.Bookmark) bool { return b.Record.Deleted })
	slices.SortFunc(all, func(a, b records.Bookmark) int { return b.AddedAt().Compare(a.AddedAt()) })
	return all[:min(len(all), maxFollowing)], err
}
