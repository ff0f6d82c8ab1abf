package notifications

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// maxEmails limits the received emails, of all users, that are examined for replies.
const maxEmails = 1000

// A replyFinder finds what customers have written, and the user should answer.
type replyFinder struct {
	*finder
	all, editable *store.Reader
	available     map[assignee]bool
	linked        map[crm.RecordID]*crm.Record
	sent          map[string][]*crm.Record // by thread
}

type assignee struct {
	user      crm.RecordID
	territory crm.TerritoryID
}

func (f *finder) replies() ([]event, error) {
	all, allErr := f.rd.As(app.ClusterActor, access.Read, f.now)
	editable, err := f.rd.ForAction(access.Edit)
	if err = cmp.Or(allErr, err); err != nil {
		return nil, err
	}
	r := replyFinder{f, all, editable, map[assignee]bool{}, map[crm.RecordID]*crm.Record{}, map[string][]*crm.Record{}}
	cases, casesErr := r.cases()
	leads, leadsErr := r.leads()
	emails, err := r.emails()
	return slices.Concat(cases, leads, emails), cmp.Or(casesErr, leadsErr, err)
}

// cases reports each case once: its customer's latest message, or else that it is new and unassigned.
func (f replyFinder) cases() ([]event, error) {
	active := work.Open(f.rd.Schema().Entity("case")) + ` && status != "pending"`
	var own, unrouted, others []event
	seen := map[crm.RecordID]bool{}
	for _, q := range []struct{ filter, timeField string }{
		{f.mine(), field.CustomerMessageAt}, {active, field.CustomerMessageAt}, {"owner == null && " + active, field.UpdatedAt},
	} {
		found, err := f.list("case", "-"+q.timeField, q.filter, f.recent(q.timeField))
		if err != nil {
			return nil, err
		}
		for _, rec := range found {
			ev, ok := f.caseEvent(rec)
			if !ok || seen[rec.ID] {
				continue
			}
			if seen[rec.ID] = true; f.owns(rec) {
				own = append(own, ev)
			} else if ok, err := f.substitutes(rec); err != nil {
				return nil, err
			} else if !ok {
				continue
			} else if routed, err := f.reachesQueue(rec); err != nil {
				return nil, err
			} else if routed {
				others = append(others, ev)
			} else {
				ev.kind = "unrouted"
				unrouted = append(unrouted, ev)
			}
		}
	}
	return slices.Concat(own, newest(unrouted, maxItems/4), newest(others, maxItems/2)), nil
}

// reachesQueue is false for a case in the queue of a branch that does not hold its customer's territory.
func (f replyFinder) reachesQueue(rec *crm.Record) (bool, error) {
	queue, err := f.all.Record(catalog.Queue, f.all.Row(rec).Link(field.Queue))
	if queue == nil || queue.Deleted {
		return true, err
	}
	return crm.SiteReceives(f.all, f.all.Row(queue).Text(field.Site), rec.Territory)
}

func (f replyFinder) caseEvent(rec *crm.Record) (event, bool) {
	created, last := rec.Value(crm.FieldCreatedAt).Time(), f.rd.Row(rec).Cell(field.CustomerMessageAt)
	if last != nil && last.Value.Time().After(created) {
		return event{kind: "reply", record: rec, at: last.Value.Time()}, last.Value.Time().After(f.since) && !rec.Stamp.Loaded()
	}
	return event{kind: "request", record: rec, at: created}, f.isNew(rec)
}

// leads reports each open lead that a web form or an integration has created without an owner, to those who can take it.
func (f replyFinder) leads() ([]event, error) {
	found, err := f.list("lead", "-updated_at", "owner == null", work.Open(f.all.Schema().Entity("lead")), f.recent(field.UpdatedAt))
	if err != nil {
		return nil, err
	}
	var out []event
	for _, rec := range found {
		if !f.isNew(rec) || strings.Contains(rec.Value(crm.FieldCreatedBy).Str(), "@") { // a user entered it
			continue
		}
		if ok, err := f.substitutes(rec); err != nil {
			return nil, err
		} else if ok {
			out = append(out, event{kind: "request", record: rec, at: rec.Value(crm.FieldCreatedAt).Time()})
		}
	}
	return newest(out, maxAssigned), nil
}

// isNew reports whether someone else created rec within the window, and not as history.
func (f replyFinder) isNew(rec *crm.Record) bool {
	created := rec.Cell(crm.FieldCreatedAt)
	return created != nil && f.byOther(rec, created.Stamp) && !isHistorical(rec, created.Stamp)
}

// emails reports received email that has no case.
func (f replyFinder) emails() ([]event, error) {
	const received = `direction == "in" && mailbox != null && case == null && (automatic == null || automatic == "bulk")`
	found, err := f.listUpTo(maxEmails, "activity", "-at", received, f.recent(field.At))
	if err != nil {
		return nil, err
	}
	var out []event
	for _, rec := range found {
		if !f.isNew(rec) {
			continue
		}
		if ok, err := f.shouldAnswer(rec); err != nil {
			return nil, err
		} else if ok {
			out = append(out, event{kind: "reply", record: rec, at: rec.Value(crm.FieldCreatedAt).Time()})
		}
	}
	return newest(out, maxItems/2), nil
}

// shouldAnswer reports whether the user has written in the thread of an email, or owns a record that it is about, or
// succeeds one who does, or substitutes for all who do.
func (f replyFinder) shouldAnswer(email *crm.Record) (bool, error) {
	row := f.all.Row(email)
	var related []*crm.Record
	for _, link := range []string{field.Opportunity, field.Lead, field.Contact, field.Account} {
		rec, known := f.linked[row.Link(link)]
		if !known {
			var err error
			if rec, err = app.LinkedRecord(f.all, row.Entity, email, link); err != nil {
				return false, err
			}
			f.linked[row.Link(link)] = rec
		}
		if rec != nil {
			related = append(related, rec)
		}
	}
	sent, err := f.sentInThread(row)
	if err != nil {
		return false, err
	}
	for _, rec := range sent {
		if createdBefore(rec, email) {
			related = append(related, rec)
		}
	}
	isTheirs := func(rec *crm.Record) bool { return slices.Contains(f.actsFor, f.all.Row(rec).Link(field.Owner)) }
	if slices.ContainsFunc(related, isTheirs) {
		return true, nil
	}
	return f.substitutes(append(related, email)...) // the email's owner has it in their own inbox
}

// sentInThread returns the company's messages in the thread of an email, or none if the email is not a reply.
func (f replyFinder) sentInThread(email crm.Row) ([]*crm.Record, error) {
	if !email.Has(field.References) {
		return nil, nil
	}
	thread := email.Value(field.Thread)
	sent, known := f.sent[thread.Str()]
	if known || thread.IsNull() {
		return sent, nil
	}
	for rec, err := range f.all.Having(email.Entity, email.Field(field.Thread), thread) {
		if err != nil {
			return nil, err
		}
		if f.all.Row(rec).Text(field.Direction) == "out" {
			sent = append(sent, rec)
		}
	}
	f.sent[thread.Str()] = sent
	return sent, nil
}

func createdBefore(a, b *crm.Record) bool {
	return a.Value(crm.FieldCreatedAt).Int() <= b.Value(crm.FieldCreatedAt).Int()
}

func (f replyFinder) owns(rec *crm.Record) bool { return f.all.Row(rec).Link(field.Owner) == f.user }

// substitutes reports whether none of the records has an available owner, and the user may claim or edit the first.
func (f replyFinder) substitutes(records ...*crm.Record) (bool, error) {
	for _, rec := range records {
		owner := assignee{f.all.Row(rec).Link(field.Owner), rec.Territory}
		available, known := f.available[owner]
		if !known {
			var err error
			if available, err = f.isAvailable(owner); err != nil {
				return false, err
			}
			f.available[owner] = available
		}
		if available {
			return false, nil
		}
	}
	if ok, err := f.rd.MayClaim(records[0]); ok || err != nil {
		return ok, err
	}
	rec, err := f.editable.Record(records[0].Entity, records[0].ID)
	return rec != nil, err
}

// isAvailable reports whether a user is active, and works at head office or at a site that holds the territory.
func (f replyFinder) isAvailable(a assignee) (bool, error) {
	user, err := f.all.Record(catalog.User, a.user)
	if !work.IsActive(f.all.Schema(), user) {
		return false, err
	}
	return crm.SiteReceives(f.all, f.all.Row(user).Text(field.Site), a.territory)
}
