package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// applyEmailOptOuts makes the email opt-out of each contact and lead agree with their consents: an opt-out withdraws
// the consents to email, and a later consent ends the opt-out. See docs/internals/design/0070-consent.md.
func applyEmailOptOuts(d *decide.Draft) error {
	if changesMerge(d) { // a withdrawal is final, but a merge can be undone
		return nil
	}
	for was, now := range d.Changes() {
		var err error
		switch e := entityOf(d, now); {
		case now.Deleted:
		case e.name() == "consent" && was == nil:
			err = applyNewConsent(d, e.Row(now))
		case optOutWritten(e, was, now):
			err = applyOptOut(d, e.Row(was), e.Row(now))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changesMerge reports whether the mutation merges records or undoes a merge.
func changesMerge(d *decide.Draft) bool {
	for was, now := range d.Changes() {
		if now.Entity == crm.EntityMerge && (was == nil || !was.Value(crm.MergeStatus).Equal(now.Value(crm.MergeStatus))) {
			return true
		}
	}
	return false
}

// optOutField returns the email opt-out if e is the contact or the lead, and otherwise nil.
func optOutField(e entity) *crm.Field {
	if !slices.Contains(subjectLinks, e.name()) {
		return nil
	}
	return e.Field(field.HasOptedOutOfEmail)
}

// optOutWritten reports whether the mutation sets or ends the email opt-out of an existing person.
func optOutWritten(e entity, was, now *crm.Record) bool {
	f := optOutField(e)
	return f != nil && was != nil && isWritten(was, now, f) && (isOptedOut(e.Row(was)) || isOptedOut(e.Row(now)))
}

func isOptedOut(person crm.Row) bool { return person.Value(field.HasOptedOutOfEmail).Bool() }

func optOutStamp(person crm.Row) crm.Stamp { return person.Cell(field.HasOptedOutOfEmail).Stamp }

func optOutTime(person crm.Row) crm.Value { return crm.InstantMillis(optOutStamp(person).HLC.Millis()) }

func coversEmail(consent crm.Row) bool {
	channel := consent.Text(field.Channel)
	return (channel == emailChannel || channel == anyChannel) && !consent.Has(field.Withdrawn)
}

// isSubscription reports whether a new consent can end an opt-out. Another lawful basis or an import cannot.
func isSubscription(d *decide.Draft, consent crm.Row) bool {
	return coversEmail(consent) && consent.Text(field.Basis) == "consent" && !d.IsImport()
}

func applyOptOut(d *decide.Draft, was, now crm.Row) error {
	if isOptedOut(now) {
		return withdrawConsents(d, now, optOutTime(now), func(crm.Row) bool { return true })
	}
	return endOptOut(d, was)
}

// endOptOut completes the end of the opt-out that person has. Earlier consents stay withdrawn, including those from a
// merge. The leads that were converted to the person lose their opt-out too, because it would still block the address.
func endOptOut(d *decide.Draft, person crm.Row) error {
	if lead := (entity{person.Entity}).entityNamed(d, "lead"); lead.Entity != nil && lead.Field(field.ConvertedContact) != nil {
		for r, err := range d.Children(crm.Child{Entity: lead.Entity, Field: lead.Field(field.ConvertedContact)}, person.Record.ID) {
			if err != nil {
				return err
			}
			if isOptedOut(lead.Row(r)) {
				d.Enter(r, optOutField(lead).ID, crm.BoolValue(false))
			}
		}
	}
	since := optOutTime(person)
	return withdrawConsents(d, person, since, func(c crm.Row) bool {
		given := c.Cell(field.Given)
		return given == nil || !d.IsOwn(given.Stamp) && crm.Compare(given.Value, since) <= 0
	})
}

// applyNewConsent ends an opt-out that precedes the consent and that its author knew of. Any other opt-out withdraws it.
func applyNewConsent(d *decide.Draft, consent crm.Row) error {
	for _, name := range subjectLinks {
		r, err := entity{consent.Entity}.linkedRecord(d, consent.Record, name)
		if err != nil {
			return err
		}
		if r == nil || !isOptedOut(entityOf(d, r).Row(r)) {
			continue
		}
		person := entityOf(d, r).Row(r)
		stamp, since := optOutStamp(person), optOutTime(person)
		if isSubscription(d, consent) && d.Saw(stamp) && !d.IsOwn(stamp) && crm.Compare(consent.Value(field.Given), since) > 0 {
			err = endOptOut(d, person)
			d.Enter(r, optOutField(entityOf(d, r)).ID, crm.BoolValue(false))
		} else {
			err = withdrawConsents(d, person, since, func(c crm.Row) bool { return c.Record.ID == consent.Record.ID })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// withdrawConsents withdraws the selected consents to email. A consent for any channel stays, and gets a separate
// withdrawal for email.
func withdrawConsents(d *decide.Draft, person crm.Row, at crm.Value, selected func(crm.Row) bool) error {
	consents, err := entity{person.Entity}.recordsAbout(d, person.Record, "consent")
	for _, r := range consents {
		e := entityOf(d, r)
		c, withdrawn := e.Row(r), e.Field(field.Withdrawn)
		if withdrawn == nil || !coversEmail(c) || !selected(c) {
			continue
		}
		at := slices.MaxFunc([]crm.Value{at, c.Value(field.Given)}, crm.Compare)
		if c.Text(field.Channel) == emailChannel {
			d.Enter(r, withdrawn.ID, at)
			continue
		}
		cells := []crm.Input{{Field: withdrawn.ID, Value: at}, {Field: e.Field(field.Channel).ID, Value: crm.ChoiceValue(emailChannel)}}
		for _, name := range []string{field.Owner, field.Contact, field.Lead, field.Purpose, field.Basis, field.Given} {
			if c.Has(name) {
				cells = append(cells, crm.Input{Field: e.Field(name).ID, Value: c.Value(name)})
			}
		}
		err = cmp.Or(err, createBeside(d, r, r.ID.Derive("email withdrawal"), cells))
	}
	return err
}

// createBeside creates a record with the entity, root and territory of sibling.
func createBeside(d *decide.Draft, sibling *crm.Record, id crm.RecordID, cells []crm.Input) error {
	if err := d.Create(entityOf(d, sibling).Entity, id, cells...); err != nil {
		return err
	}
	created, err := d.Record(sibling.Entity, id)
	if err == nil {
		_, err = d.MoveToRootOf(created, sibling)
	}
	return err
}
