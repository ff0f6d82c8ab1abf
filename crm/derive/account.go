package derive

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// relatedLinks are the links from which a record without an account inherits one. The first that leads to
// an account wins.
var relatedLinks = []string{field.Contact, field.Opportunity, field.Case, field.Order, field.Lead}

// inheritsAccount reports whether records of e inherit their account from a related record.
func (e entity) inheritsAccount() bool {
	switch e.name() {
	case "activity", "feedback", "case", "held_email":
		return e.isChildOf("account")
	}
	return false
}

// assignAccounts gives activities, feedback and cases the account of their related contact, opportunity,
// case or order. Records related to a lead stay in the lead's territory and move to the account when the
// lead is converted. Those of a contact without an account stay in the contact's territory until it gets one.
func assignAccounts(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		var err error
		switch {
		case now.Deleted:
		case e.inheritsAccount():
			err = e.assignAccount(d, was, now)
		case e.name() == "contact" && was != nil && was.Root.IsZero() && !now.Root.IsZero():
			err = e.moveContactRecords(d, was)
		case e.name() == "lead" && !e.Row(now).Link(field.ConvertedAccount).IsZero() &&
			(was == nil || e.Row(was).Link(field.ConvertedAccount).IsZero()):
			err = e.moveLeadRecordsToAccount(d, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// moveContactRecords lets the records of a contact that had no account follow it to another root or territory.
func (e entity) moveContactRecords(d *decide.Draft, was *crm.Record) error {
	contact, err := d.Record(was.Entity, was.ID)
	for _, name := range []string{"case", "activity", "feedback", "held_email"} {
		if err == nil {
			err = e.entityNamed(d, name).follow(d, e, was, contact)
		}
	}
	return err
}

// follow moves the records of e that link to a moved record and had the same root, up to [crm.MaxMovedRecords]. Any
// others keep their link and stay where they are.
func (e entity) follow(d *decide.Draft, related entity, was, moved *crm.Record) error {
	if e.Entity == nil || !e.inheritsAccount() || e.Field(related.name()) == nil {
		return nil
	}
	count := 0
	for before, err := range d.Before().Having(e.Entity, e.Field(related.name()), crm.LinkValue(moved.ID)) {
		if count++; err != nil || count > crm.MaxMovedRecords {
			return err
		}
		r, err := d.Record(before.Entity, before.ID)
		if err != nil {
			return err
		}
		if r == nil || r.Deleted || r.Root != was.Root || e.Row(r).Link(related.name()) != moved.ID || !d.Writable(r) {
			continue
		}
		if r.Root.IsZero() && moved.Root.IsZero() {
			_, err = d.MoveToRootOf(r, moved)
		} else {
			_, err = e.inheritAccount(d, r, related, moved)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// assignAccount sets the account of a record that has none, or that inherited it through a link that has
// since changed. If no related record has an account, the first of them decides the territory.
func (e entity) assignAccount(d *decide.Draft, was, r *crm.Record) error {
	if !e.parent(r).IsZero() && !e.inheritedAccountIsStale(was, r) {
		return nil
	}
	if c, err := caseOf(d, r); c != nil || err != nil {
		return err // see placeConversations
	}
	var first *crm.Record
	for _, name := range relatedLinks {
		related := e.entityNamed(d, name)
		if related.Entity == nil || e.Row(r).Link(name).IsZero() {
			continue
		}
		other, err := d.Record(related.ID, e.Row(r).Link(name))
		if err != nil {
			return err
		}
		if other == nil || other.Deleted {
			continue
		}
		if done, err := e.inheritAccount(d, r, related, other); done || err != nil {
			return err
		}
		first = cmp.Or(first, other)
	}
	if lead := e.Row(was).Link(field.Lead); !lead.IsZero() && r.Root == lead && !e.Row(r).Has(field.Lead) {
		if _, err := d.MoveToRootOf(r, &crm.Record{Territory: r.Territory}); err != nil { // it no longer follows that lead
			return err
		}
	}
	if first == nil || !first.Root.IsZero() || !r.Root.IsZero() {
		return nil
	}
	_, err := d.MoveToRootOf(r, first)
	return err
}

// inheritedAccountIsStale reports whether the record's account was derived rather than entered, and one of
// its relatedLinks has changed.
func (e entity) inheritedAccountIsStale(was, now *crm.Record) bool {
	changed := func(name string) bool { return e.Row(was).Link(name) != e.Row(now).Link(name) }
	return was != nil && e.Row(now).Cell(e.Parent).Stamp.Derived() && slices.ContainsFunc(relatedLinks, changed)
}

// inheritAccount gives r the account of other, a record of the entity related. If other is an unconverted
// lead, r is placed under the lead instead. It reports whether r was assigned to either.
func (e entity) inheritAccount(d *decide.Draft, r *crm.Record, related entity, other *crm.Record) (bool, error) {
	name := field.Account
	if related.name() == "lead" {
		name = field.ConvertedAccount
	}
	id := related.Row(other).Link(name)
	if id.IsZero() {
		if related.name() != "lead" {
			return false, nil
		}
		moved, err := d.MoveToRootOf(r, other)
		if moved && !e.parent(r).IsZero() {
			d.Set(r, e.Field(e.Parent).ID, crm.Value{})
		}
		return moved, err
	}
	account, err := d.Record(e.entityNamed(d, "account").ID, id)
	if account == nil || err != nil {
		return false, err
	}
	moved, err := d.MoveToRootOf(r, account)
	if !moved || err != nil {
		return false, err
	}
	d.Set(r, e.Field(e.Parent).ID, crm.LinkValue(id))
	if contactField := e.Field(field.Contact); related.name() == "lead" && contactField != nil && e.Row(r).Link(field.Contact).IsZero() {
		d.Set(r, contactField.ID, crm.LinkValue(related.Row(other).Link(field.ConvertedContact)))
	}
	return true, nil
}

// moveLeadRecordsToAccount sets the conversion time of a converted lead and moves its records to its
// account.
func (e entity) moveLeadRecordsToAccount(d *decide.Draft, lead *crm.Record) error {
	if !d.DescribesPast(lead) && !e.hasEnteredValue(lead, field.ConvertedAt) {
		e.setIfValid(d, lead, field.ConvertedAt, crm.InstantMillis(d.Now().Millis()))
	}
	var records []*crm.Record
	for r, err := range d.Under(lead.ID) {
		if err != nil {
			return err
		}
		records = append(records, r)
	}
	if len(records) > crm.MaxMovedRecords {
		return rejectLongHistory(d, e, lead)
	}
	for _, r := range records {
		related := entityOf(d, r)
		if !related.inheritsAccount() || !related.parent(r).IsZero() {
			continue
		}
		if _, err := related.inheritAccount(d, r, e, lead); err != nil {
			return err
		}
	}
	return nil
}

func rejectLongHistory(d *decide.Draft, e entity, r *crm.Record) error {
	message := fmt.Sprintf("cannot move more than %d activities to the account; delete unneeded activities first",
		crm.MaxMovedRecords)
	return reject(d, e, r, &crm.Error{Code: crm.CodeTooLarge, Message: message})
}
