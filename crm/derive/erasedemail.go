package derive

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/quoting"
)

// ContinuationID returns the ID of the case to which an erasure moves the other people's emails of a case.
func ContinuationID(erasedCase crm.RecordID) crm.RecordID { return erasedCase.Derive("continuation") }

// reportErasedEmails creates a task for the author of an unsent email that was erased on arrival because it links to an
// erased record, if it was also for other people. See docs/internals/design/0062-erasure.md.
func reportErasedEmails(d *decide.Draft) error {
	if !strings.Contains(d.Mutation().Actor, "@") { // only a user can own the task
		return nil
	}
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || !now.Erased() || e.name() != "activity" {
			continue
		}
		ops := d.Mutation().Ops
		i := slices.IndexFunc(ops, func(op crm.Op) bool { return op.Ref() == now.Ref() })
		if i < 0 {
			continue
		}
		email := erasedEmail{e, d, e.Row(ops[i].Draft())}
		if state := email.written.Text(field.Delivery); state == "queued" || state == "draft" {
			if err := email.createTask(now.ID.Derive("unsent")); err != nil {
				return err
			}
		}
	}
	return nil
}

// An erasedEmail is an outgoing email whose values are only in the op that created it.
type erasedEmail struct {
	entity
	d       *decide.Draft
	written crm.Row
}

const (
	unsentNote   = "Your email was not sent, because its case or another linked record was erased before it reached head office."
	ownWordsNote = "This is its text as first saved, without quotes and attachments:"
)

// createTask creates nothing if the email may have been only for the erased person.
func (m erasedEmail) createTask(id crm.RecordID) error {
	others, person, err := m.otherRecipients()
	if err != nil || others == nil && !m.written.Value(field.ThirdParty).Bool() {
		return err
	}
	supportCase, caseErr := m.liveCase()
	words, wordsErr := m.ownWords(others)
	if err := cmp.Or(caseErr, wordsErr); err != nil {
		return err
	}
	body, now := unsentNote, m.d.Now().Millis()
	if words != "" {
		body += " " + ownWordsNote + "\n\n" + words
	}
	localTime := time.UnixMilli(now).UTC().Add(time.Duration(m.d.Mutation().UTCOffset) * time.Minute)
	var cells []crm.Input
	add := func(name string, v crm.Value) {
		if f := m.Field(name); f != nil && !f.Retired && f.Check(v) == nil {
			cells = append(cells, crm.Input{Field: f.ID, Value: v})
		}
	}
	const maxListBytes = 200 // leaves room in the subject
	list := cmp.Or(crm.Truncate(strings.Join(others, ", "), maxListBytes), "a third party")
	add(field.Kind, crm.ChoiceValue("task"))
	add(field.Subject, crm.TextValue("Not sent: write to "+list+" again"))
	add(field.Body, crm.TextValue(crm.Truncate(body, crm.MaxLongText)))
	add(field.At, crm.InstantMillis(now))
	add(field.RemindAt, crm.InstantMillis(now))
	add(field.DueDate, crm.DateValue(localTime))
	for _, r := range []*crm.Record{person, supportCase} {
		if r != nil && m.d.Writable(r) {
			add(entityOf(m.d, r).Name, crm.LinkValue(r.ID))
		}
	}
	return m.d.Create(m.Entity, id, cells...)
}

func (m erasedEmail) addresses(fields ...string) (all []string) {
	for _, name := range fields {
		all = append(all, strings.Fields(strings.ReplaceAll(m.written.Text(name), ",", " "))...)
	}
	return all
}

// otherRecipients returns the addresses that the erasure has left in a contact, a lead or a received email of the thread,
// and the first such contact or lead. Any other address may be the erased person's.
func (m erasedEmail) otherRecipients() (addresses []string, first *crm.Record, _ error) {
	var senders []string
	if m.written.Has(field.Thread) {
		for r, err := range m.d.Having(m.Entity, m.Field(field.Thread), m.written.Value(field.Thread)) {
			if err != nil {
				return nil, nil, err
			}
			if m.Row(r).Text(field.Direction) == "in" {
				senders = append(senders, strings.ToLower(m.Row(r).Text(field.Sender)))
			}
		}
	}
	for _, address := range m.addresses(field.Recipients, field.Copies, field.BlindCopies) {
		contacts, contactErr := crm.WithEmail(m.d, m.d.Schema().Entity("contact"), address)
		leads, leadErr := crm.WithEmail(m.d, m.d.Schema().Entity("lead"), address)
		if err := cmp.Or(contactErr, leadErr); err != nil {
			return nil, nil, err
		}
		// The author must not learn who is a customer of another site.
		people := slices.DeleteFunc(append(contacts, leads...), func(r *crm.Record) bool { return !m.d.Writable(r) })
		if len(people) > 0 || slices.Contains(senders, strings.ToLower(address)) {
			addresses, first = append(addresses, address), cmp.Or(first, cmp.Or(people...))
		}
	}
	return addresses, first, nil
}

// liveCase returns the case of the email or the case that continues it, or nil.
func (m erasedEmail) liveCase() (*crm.Record, error) {
	c, err := m.linkedRecord(m.d, m.written.Record, field.Case)
	if c != nil || err != nil || !m.written.Has(field.Case) {
		return c, err
	}
	c, err = m.d.Record(m.entityNamed(m.d, "case").ID, ContinuationID(m.written.Link(field.Case)))
	if c == nil || c.Deleted || c.Erased() {
		return nil, err
	}
	return c, err
}

// forwardRule starts the line above a forwarded email or case, in every language.
const forwardRule = "---------- "

// ownWords returns the text without its quotes. It returns "" unless the email is filed under another person and only others
// are in To, because the erasure would have deleted it.
func (m erasedEmail) ownWords(others []string) (string, error) {
	isOthers := m.written.Has(field.Contact) || m.written.Has(field.Lead)
	for _, name := range []string{field.Contact, field.Lead} {
		person, err := m.linkedRecord(m.d, m.written.Record, name)
		if err != nil {
			return "", err
		}
		isOthers = isOthers && (person != nil || !m.written.Has(name))
	}
	for _, address := range m.addresses(field.Recipients) {
		isOthers = isOthers && slices.Contains(others, address)
	}
	if !isOthers {
		return "", nil
	}
	text, _, _ := strings.Cut(m.written.Text(field.Body), forwardRule)
	return quoting.Remove(text, func(string) bool { return true }).Own, nil
}
