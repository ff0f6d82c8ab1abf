package email

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/mail/mailfetch"
	"github.com/tradepost-crm/tradepost/store"
)

// A location is where a message is on the mail server.
type location struct {
	validity, uid uint32
	folder        string
}

func (l location) String() string { return fmt.Sprintf("%d/%d/%s", l.validity, l.uid, l.folder) }

// locationOf returns the location of a held email. An invalid one matches no message.
func locationOf(held crm.Row) location {
	parts := append(strings.SplitN(held.Text(field.Location), "/", 3), "", "")
	validity, _ := strconv.ParseUint(parts[0], 10, 32)
	uid, _ := strconv.ParseUint(parts[1], 10, 32)
	return location{uint32(validity), uint32(uid), parts[2]}
}

// A heldEntry is the record that lists a message as a held email, or would do so.
type heldEntry struct {
	crm.Row // empty if there is none
	id      crm.RecordID
	// What has happened to an earlier record of the message.
	wasDeleted, wasErased bool
}

func (e heldEntry) accepted() bool { return e.Text(field.Status) == catalog.HeldAccepted }

// removed reports whether a message that has no activity must never get one.
func (e heldEntry) removed() bool {
	return e.wasErased || e.Text(field.Reason) == catalog.HeldDeleted || e.Has(field.Activity)
}

// findEntry derives the ID from the content, like that of the activity, so it does not depend on the UID. Messages without
// content are distinguished by their time, size and order.
func (p *planner) findEntry(m *incoming) (e heldEntry, err error) {
	if p.box.Kind == api.MailboxPersonal {
		return e, nil
	}
	for e.id = m.activity.Derive("held " + p.box.Address); ; e.id = e.id.Derive("next") {
		r, err := p.all.Record(catalog.HeldEmail, e.id)
		if r == nil {
			return e, err
		}
		switch at := locationOf(p.all.Row(r)); {
		case r.Deleted || r.Erased():
			e.wasDeleted, e.wasErased = true, e.wasErased || r.Erased()
		case len(m.raw) > 0 || at.uid == m.UID || at.validity != m.folder.validity:
			e.Row = p.all.Row(r)
			return e, nil
		}
	}
}

// entryLinks returns the links that put an entry with its customer, or else at the site of the mailbox's queue.
func (p *planner) entryLinks(found match) (channel.Values, error) {
	if l := found.links; !l[field.Account].IsNull() || !l[field.Contact].IsNull() || !l[field.Lead].IsNull() {
		return l, nil
	}
	q, err := p.box.CaseQueue(p.all)
	if q == nil {
		return nil, err
	}
	return channel.Values{field.Queue: crm.LinkValue(q.ID)}, err
}

// hold lists the message, unless it already has a reason. problem may be nil, and must not quote the message.
func (p *plan) hold(reason string, problem *crm.Error) {
	if p.reason == "" {
		p.reason, p.problem = reason, problem
	}
}

// addEntry adds the op, if any, that brings the message's entry up to date.
func (p *plan) addEntry(rd *store.Reader, req *crm.Request, box *mailbox) {
	e := p.entry
	if e.id.IsZero() || e.Record == nil && p.reason == "" {
		return
	}
	v := p.entryState()
	if e.Record == nil {
		v[field.Mailbox], v[field.At] = crm.EmailValue(box.Address), crm.InstantValue(p.message.Arrived)
		maps.Copy(v, p.entrySummary(box))
		req.Ops = append(req.Ops, v.Create(rd, catalog.HeldEmail, e.id))
		return
	}
	if maps.DeleteFunc(v, func(name string, value crm.Value) bool { return value.Equal(e.Value(name)) }); len(v) > 0 {
		req.Ops = append(req.Ops, v.Patch(rd, e.Record))
	}
}

// entryState returns the values that can change each time that the message is read.
func (p *plan) entryState() channel.Values {
	e, m := p.entry, p.message
	v := channel.Values{field.Location: crm.TextValue(m.location().String()), field.Description: {}}
	if p.outcome == stored && !p.isCopy {
		v[field.Activity] = crm.LinkValue(m.activity)
	}
	if p.problem != nil {
		description := p.problem.Message
		if p.problem.Code == crm.CodeRequired {
			description += "; then accept the email"
		}
		v[field.Description] = crm.TextValue(channel.Clip(description, maxNote))
	}
	status := e.Text(field.Status)
	switch {
	case p.reason == "":
		status = catalog.HeldStored
	case p.reason == catalog.HeldDeleted || p.reason == catalog.HeldSystem || e.wasDeleted && e.Record == nil:
		status = catalog.HeldDismissed // nobody needs to act
	case p.stale && p.reason == catalog.HeldAutomatic:
		status = cmp.Or(status, catalog.HeldDismissed)
	case e.accepted() || p.reason != e.Text(field.Reason):
		status = catalog.HeldWaiting
	}
	v[field.Status], v[field.Reason] = crm.ChoiceValue(status), crm.ChoiceValue(cmp.Or(p.reason, e.Text(field.Reason)))
	return v
}

// entrySummary returns the personal data of a new entry. It is written once, so a resync does not undo a redaction.
func (p *plan) entrySummary(box *mailbox) channel.Values {
	m := p.message
	if p.reason == catalog.HeldDeleted || p.entry.wasDeleted || m.system || m.fallback >= withoutSummary {
		return nil
	}
	v := channel.Values{field.Sender: channel.EmailValue(m.author())}
	if box.Visibility != api.VisibilityParticipants {
		v[field.Subject] = crm.TextValue(channel.Clip(m.Subject, maxSubject))
	}
	if p.reason == catalog.HeldJunk && m.Bounce == nil && box.Visibility == api.VisibilityFull {
		v[field.Preview] = crm.TextValue(clipText(m.Text, catalog.MaxPreview))
	}
	for _, name := range []string{field.Account, field.Contact, field.Lead, field.Queue} {
		v[name] = p.links[name]
	}
	return v
}

// acceptedEntries returns the held emails that users have accepted, by the address of their mailbox.
func acceptedEntries(rd *store.Reader) (map[string][]crm.Row, error) {
	e, entries := rd.Schema().EntityByID(catalog.HeldEmail), map[string][]crm.Row{}
	for r, err := range rd.Having(e, e.Field(field.Status), crm.ChoiceValue(catalog.HeldAccepted)) {
		if err != nil {
			return nil, err
		}
		address := e.Row(r).Text(field.Mailbox)
		entries[address] = append(entries[address], e.Row(r))
	}
	return entries, nil
}

// countWaiting returns the number of a mailbox's held emails that wait for a user.
func countWaiting(rd *store.Reader, address string) (n int, _ error) {
	e := rd.Schema().EntityByID(catalog.HeldEmail)
	for r, err := range rd.Having(e, e.Field(field.Status), crm.ChoiceValue(catalog.HeldWaiting)) {
		if err != nil {
			return 0, err
		}
		if e.Row(r).Text(field.Mailbox) == address {
			n++
		}
	}
	return n, nil
}

// readAccepted reads the accepted messages again. A forged location gains nothing, because the planner finds a message's
// entry by its content.
func (s *syncer) readAccepted(ctx context.Context, server *mailfetch.Session, folders []mailfetch.Folder) error {
	var entries map[string][]crm.Row
	err := queue.Read(ctx, s.call, func(rd *store.Reader) (err error) {
		entries, err = acceptedEntries(rd)
		return err
	})
	if err != nil {
		return err
	}
	for _, e := range entries[s.box.Address] {
		found, err := s.readAgain(ctx, server, folders, locationOf(e))
		if err == nil {
			err = s.settle(ctx, e, found)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readAgain stores a message that the cursor has passed, and reports whether the server still has it.
func (s *syncer) readAgain(ctx context.Context, server *mailfetch.Session, folders []mailfetch.Folder, at location) (bool, error) {
	i := slices.IndexFunc(folders, func(f mailfetch.Folder) bool { return f.Name == at.folder })
	if i < 0 || s.box.Kind == api.MailboxPersonal || !s.box.progress().hasPassed(at) {
		return false, nil
	}
	if status, err := server.Open(folders[i]); err != nil || status.UIDValidity != at.validity {
		return false, err
	}
	entries, err := server.Find(at.uid, s.box.since())
	for n := 0; n < len(entries) && err == nil; {
		n, err = s.fetch(ctx, server, folder{folders[i], at.validity}, entries)
	}
	return len(entries) > 0, err
}

// settle ends an acceptance that reading the message has not ended.
func (s *syncer) settle(ctx context.Context, e crm.Row, found bool) error {
	const gone = "the mail server no longer has the message in this folder; move it to the inbox"
	var req crm.Request
	p := s.box.progress()
	err := queue.Read(ctx, s.call, func(rd *store.Reader) error {
		r, err := rd.Record(catalog.HeldEmail, e.Record.ID)
		if r == nil || r.Stamp != e.Record.Stamp {
			return err
		}
		v := channel.Values{field.Status: crm.ChoiceValue(catalog.HeldWaiting), field.Description: crm.TextValue(gone)}
		if found && e.Text(field.Reason) == catalog.HeldUnreadable { // it has content now, and so another ID
			v = channel.Values{field.Status: crm.ChoiceValue(catalog.HeldStored), field.Description: {}}
			p.release(locationOf(e), 1)
		}
		req.Ops = append(req.Ops, v.Patch(rd, r))
		return nil
	})
	if err != nil {
		return err
	}
	return s.save(ctx, p, req)
}
