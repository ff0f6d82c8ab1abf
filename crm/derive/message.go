package derive

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// applyMessages sets the sender and the contact of each new message. The first message from the company sets the
// case's first response time.
func applyMessages(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if was != nil || now.Deleted || e.name() != "message" || !e.isChildOf("case") {
			continue
		}
		caseEntity, from := e.entityNamed(d, "case"), "company"
		if e.isFromCustomer(now) {
			from = "customer"
		}
		e.setIfValid(d, now, field.From, crm.ChoiceValue(from))
		c, err := d.Record(caseEntity.ID, e.parent(now))
		if err != nil {
			return err
		}
		contact := caseEntity.Row(c).Link(field.Contact)
		if author, err := portalAuthor(d, now); err != nil {
			return err
		} else if author != nil {
			contact = author.ID
		}
		if f := e.Field(field.Contact); !contact.IsZero() && f != nil && !d.SetByOp(now, f) { // a recovery has the original
			d.Set(now, f.ID, crm.LinkValue(contact))
		}
		if c == nil || c.Deleted || !d.Writable(c) {
			continue
		}
		// An imported message without created_at has no known time.
		if from == "company" && (!d.IsImport() || d.SetByOp(now, e.FieldByID(crm.FieldCreatedAt))) {
			(slaStep{caseEntity, d}).recordResponse(c, now.Value(crm.FieldCreatedAt))
		}
	}
	return nil
}

// portalAuthor returns the contact who created r in the portal, or its survivor. It returns nil if there is none.
func portalAuthor(d *decide.Draft, r *crm.Record) (*crm.Record, error) {
	id, ok := access.ContactOf(r.Value(crm.FieldCreatedBy).Str())
	if !ok {
		return nil, nil
	}
	contact, err := d.Record(catalog.Contact, id)
	if err == nil && (contact == nil || contact.Merged()) {
		return crm.Survivor(d.Record, catalog.Contact, id)
	}
	return contact, err
}

// checkRequesters refuses to give a case that a customer opened in the portal to a contact of another company, who would
// read its description. An edit that a branch has acknowledged is not refused.
func checkRequesters(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "case" || was == nil || e.Row(was).Link(field.Contact) == e.Row(now).Link(field.Contact) ||
			!d.SetByOp(now, e.Field(field.Contact)) || !d.AtMaster() && !d.Optimistic() {
			continue
		}
		author, authorErr := portalAuthor(d, now)
		contact, err := e.linkedRecord(d, now, field.Contact)
		if err := cmp.Or(authorErr, err); err != nil {
			return err
		}
		if author != nil && contact != nil && author.ID != contact.ID && (author.Root.IsZero() || author.Root != contact.Root) {
			const message = "another customer opened this case in the portal, and this contact would read their request; " +
				"open a new case for the contact"
			return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: field.Contact, Message: message})
		}
	}
	return nil
}
