package notifications

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/crm/work"
	"github.com/tradepost-crm/tradepost/store"
)

// maxEmails limits the received emails, of all users, that are examined for replies. Those about the user's own records
// are found beyond it.
const maxEmails = 1000

// A replyFinder finds what customers have written, and the user should answer.
type replyFinder struct {
	*finder
	all, editable *store.Reader
	available     map[assignee]bool
	routed        map[assignee]bool // by queue
	linked        map[crm.RecordID]*crm.Record
	sent          map[string][]*crm.Record // by thread
}

// An assignee is a user or a queue that has work in a territory.
type assignee struct {
	id        crm.RecordID
	territory crm.TerritoryID
}

func (f *finder) replies() ([]event, error) {
	all, allErr := f.rd.As(app.ClusterActor, access.Read, f.now)
	editable, err := f.rd.ForAction(access.Edit)
	if err = cmp.Or(allErr, err); err != nil {
		return nil, err
	}
	r := replyFinder{finder: f, all: all, editable: editable, available: map[assignee]bool{}, routed: map[assignee]bool{},
		linked: map[crm.RecordID]*crm.Record{}, sent: map[string][]*crm.Record{}}
	cases, casesErr := r.cases()
	leads, leadsErr := r.leads()
	emails, err := r.emails()
	return slices.Concat(cases, leads, emails), cmp.Or(casesErr, leadsErr, err)
}

// cases reports each case once: its customer's latest message, or else that it is new and unassigned.
func (f replyFinder) cases() ([]event, error) {
	found, ownErr := f.list("case", "-customer_message_at", f.mine(), f.recent(field.CustomerMessageAt))
	unattended, err := f.unattendedCases()
	if err = cmp.Or(ownErr, err); err != nil {
		return nil, err
	}
	var own, unrouted []event
	others, seen := make([]event, 0, len(unattended)), make(map[crm.RecordID]bool, len(unattended))
	for _, rec := range append(found, unattended...) {
		ev, ok := f.caseEvent(rec)
		if !ok || seen[rec.ID] {
			continue
		}
		if seen[rec.ID] = true; f.owns(rec) {
			own = append(own, ev)
		} else if routed, err := f.reachesQueue(rec); err != nil {
			return nil, err
		} else if routed {
			others = append(others, ev)
		} else {
			ev.kind = "unrouted"
			unrouted = append(unrouted, ev)
		}
	}
	unrouted, unroutedErr := f.newestToTake(unrouted, maxItems/4)
	others, err = f.newestToTake(others, maxItems/2)
	return slices.Concat(own, unrouted, others), cmp.Or(unroutedErr, err)
}

// unattendedCases returns the active cases with recent changes that may lack an available owner. A case can appear twice.
func (f replyFinder) unattendedCases() ([]*crm.Record, error) {
	if !f.editsAny("case") {
		return nil, nil
	}
	// The site of this node holds all of its records, so the active users of that site are available.
	elsewhere := "owner.site != null"
	if site := f.rd.App.Env().Site; site != "" {
		elsewhere += " && owner.site != " + query.Literal(crm.TextValue(site))
	}
	absences := []string{work.NoActiveOwner, elsewhere} // one query each, because at a master most cases meet the second
	if _, visible, err := app.BuiltinList(f.rd.Schema(), "case", strings.Join(absences, " || "), ""); err != nil {
		return nil, err
	} else if !visible {
		absences = []string{""}
	}
	active := work.Open(f.rd.Schema().Entity("case")) + ` && status != "pending"`
	found, err := f.list("case", "-updated_at", "owner == null", active, f.recent(field.UpdatedAt))
	for _, absent := range absences {
		answered, err := f.listRare(maxExamined, "case", "-customer_message_at", active, absent, f.recent(field.CustomerMessageAt))
		if err != nil {
			return nil, err
		}
		found = append(found, answered...)
	}
	return found, err
}

// editsAny is false if the user can neither edit nor claim any record of an entity.
func (f replyFinder) editsAny(entity string) bool { return f.editable.Schema().Entity(entity) != nil }

// newestToTake returns the n newest events for whose records the user substitutes. The records must be open, and of one entity.
func (f replyFinder) newestToTake(events []event, n int) (out []event, err error) {
	claimable := map[assignee]bool{} // a claim of a visible, open record depends on nothing else
	for _, ev := range newest(events, len(events)) {
		if len(out) == n {
			break
		}
		owner := assignee{f.all.Row(ev.record).Link(field.Owner), ev.record.Territory}
		ok, known := claimable[owner]
		if !known && f.rd.Row(ev.record).Field(field.Owner) != nil {
			if ok, err = f.rd.MayClaim(ev.record); err != nil {
				return nil, err
			}
			claimable[owner] = ok
		}
		if !ok {
			if ok, err = f.substitutes(ev.record); err != nil {
				return nil, err
			}
		}
		if ok {
			out = append(out, ev)
		}
	}
	return out, nil
}

// reachesQueue is false for a case in the queue of a branch that does not hold its customer's territory.
func (f replyFinder) reachesQueue(rec *crm.Record) (bool, error) {
	a := assignee{f.all.Row(rec).Link(field.Queue), rec.Territory}
	if routed, known := f.routed[a]; known {
		return routed, nil
	}
	queue, err := f.all.Record(catalog.Queue, a.id)
	if f.routed[a] = true; queue != nil && !queue.Deleted {
		f.routed[a], err = crm.SiteReceives(f.all, f.all.Row(queue).Text(field.Site), a.territory)
	}
	return f.routed[a], err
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
	if !f.editsAny("lead") {
		return nil, nil
	}
	const submitted = `owner == null && !created_by.contains("@")` // not entered by a user
	open := work.Open(f.all.Schema().Entity("lead"))
	found, err := f.listRare(maxExamined, "lead", "-updated_at", submitted, open, f.recent(field.UpdatedAt))
	if err != nil {
		return nil, err
	}
	var out []event
	for _, rec := range found {
		if f.isNew(rec) {
			out = append(out, event{kind: "request", record: rec, at: rec.Value(crm.FieldCreatedAt).Time()})
		}
	}
	return f.newestToTake(out, maxAssigned)
}

// isNew reports whether someone else created rec within the window, and not as history.
func (f replyFinder) isNew(rec *crm.Record) bool {
	created := rec.Cell(crm.FieldCreatedAt)
	return created != nil && f.byOther(rec, created.Stamp) && !isHistorical(rec, created.Stamp)
}

// emails reports received email that has no case.
func (f replyFinder) emails() ([]event, error) {
	found, err := f.receivedEmails()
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

// emailLinks are the links of an email to the records whose owners should answer it, the most specific first.
var emailLinks = []string{field.Opportunity, field.Lead, field.Contact, field.Account}

// receivedEmails returns the company's latest emails without a case, and earlier ones about the user's records.
func (f replyFinder) receivedEmails() ([]*crm.Record, error) {
	const received = `direction == "in" && mailbox != null && case == null && (automatic == null || automatic == "bulk")`
	found, err := f.listRare(maxEmails, "activity", "-at", received, f.recent(field.At))
	if len(found) < maxEmails {
		return found, err
	}
	for _, link := range emailLinks { // one query each, because a link can be hidden from the user
		for owners := range slices.Chunk(f.actsFor, idsPerQuery) {
			own, err := f.listUpTo(maxItems/2, "activity", "-at", received, f.recent(field.At), isOneOf(link+".owner", owners))
			if err != nil {
				return nil, err
			}
			found = append(found, own...)
		}
	}
	slices.SortFunc(found, func(a, b *crm.Record) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return slices.CompactFunc(found, func(a, b *crm.Record) bool { return a.ID == b.ID }), nil
}

// shouldAnswer reports whether the user has written in the thread of an email, or owns a record that it is about, or
// succeeds one who does, or substitutes for all who do.
func (f replyFinder) shouldAnswer(email *crm.Record) (bool, error) {
	row := f.all.Row(email)
	var related []*crm.Record
	for _, link := range emailLinks {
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
	user, err := f.all.SharedRecord(catalog.User, a.id)
	if !work.IsActive(f.all.Schema(), user) {
		return false, err
	}
	return crm.SiteReceives(f.all, f.all.Row(user).Text(field.Site), a.territory)
}
