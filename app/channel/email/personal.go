package email

import (
	"slices"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A sharingPolicy decides which email leaves a personal mailbox. Colleagues can create and edit the records that it
// reads, so it relies only on values whose stamps name the mailbox's owner or the sync.
type sharingPolicy struct {
	rd  *store.Reader // unscoped
	box *mailbox
}

// shares is false for private email, and for a customer's email that is discussed among colleagues or with a third
// party. Someone new joins a conversation only by answering an email from Tradepost directly.
func (s sharingPolicy) shares(m *incoming, found match) (bool, error) {
	private, parent := s.box.Visibility == api.VisibilityPrivate, found.parent
	if found.person != nil && !private {
		return true, nil
	}
	if len(found.external) == 0 || parent == nil {
		return false, nil
	}
	answers := !found.outbound && wasSentAs(s.rd, parent, m.earlierIDs()[0])
	continues := !private && slices.ContainsFunc(found.external, func(a string) bool { return tookPart(s.rd, parent, a) })
	creator, err := app.CurrentEmail(s.rd, parent.Value(crm.FieldCreatedBy).Str())
	isOwn := s.box.IsOwner(creator) || s.rd.Row(parent).Text(field.Mailbox) == s.box.Address
	if err != nil || !isOwn || !answers && !continues {
		return false, err
	}
	return s.trusts(parent, field.Mailbox, field.MessageID, field.Delivery, field.Sender, field.Recipients, field.Copies)
}

// trusts reports whether nobody but the owner and the sync has set the fields, and the record was never restored.
func (s sharingPolicy) trusts(r *crm.Record, fields ...string) (bool, error) {
	for _, name := range fields {
		c := s.rd.Row(r).Cell(name)
		if c == nil {
			continue
		}
		writer, err := app.CurrentEmail(s.rd, c.Stamp.Actor)
		if err != nil || writer != actor && !s.box.IsOwner(writer) {
			return false, err
		}
		if ok, err := (access.Author{Actor: writer, Node: c.Stamp.Node}).IsPlausible(s.rd); !ok {
			return false, err
		}
	}
	return r.Cell(crm.FieldRestored) == nil, nil
}

// findPerson returns a visible contact or lead with the address whom the owner has chosen, or nil.
func (s sharingPolicy) findPerson(visible *store.Reader, address string) (*crm.Record, error) {
	for _, id := range []crm.EntityID{catalog.Contact, catalog.Lead} {
		e := visible.Schema().EntityByID(id)
		if e == nil || e.Field(field.Email) == nil {
			continue
		}
		for person, err := range visible.Having(e, e.Field(field.Email), crm.EmailValue(address)) {
			if err != nil {
				return nil, err
			}
			if ok, err := s.isChosen(person.Ref()); ok || err != nil {
				return person, err
			}
		}
	}
	return nil, nil
}

// isChosen reports whether the owner entered the address of a contact or lead, or has since emailed it from Tradepost.
func (s sharingPolicy) isChosen(ref crm.RecordRef) (bool, error) {
	person, err := s.rd.Record(ref.Entity, ref.ID)
	if err != nil {
		return false, err
	}
	if ok, err := s.enteredAddress(person); ok || err != nil {
		return ok, err
	}
	address := s.rd.Row(person).Cell(field.Email)
	for r, err := range activitiesWith(s.rd, s.rd.Schema().EntityByID(ref.Entity).Name, crm.LinkValue(ref.ID)) {
		if err != nil {
			return false, err
		}
		if r.Value(catalog.ActivityDelivery).Str() != catalog.DeliverySent || !channel.Involves(s.rd, r, address.Value.Str(), field.Recipients) {
			continue
		}
		if written := s.rd.Row(r).Cell(field.Recipients).Stamp; written.Actor != actor && written.Rev > address.Stamp.Rev {
			if ok, err := s.trusts(r, field.Recipients, field.Delivery); ok || err != nil {
				return ok, err
			}
		}
	}
	return false, nil
}

// enteredAddress reports whether the owner entered the address of a contact or lead. A conversion only copies the
// address, so the owner must have chosen the lead.
func (s sharingPolicy) enteredAddress(person *crm.Record) (bool, error) {
	if ok, err := s.trusts(person, field.Email); !ok || person.Entity != catalog.Contact {
		return ok, err
	}
	leads, address := s.rd.Schema().EntityByID(catalog.Lead), s.rd.Row(person).Cell(field.Email)
	for lead, err := range s.rd.Having(leads, leads.Field(field.ConvertedContact), crm.LinkValue(person.ID)) {
		if err != nil {
			return false, err
		}
		if s.rd.Row(lead).Cell(field.ConvertedContact).Stamp.Rev != address.Stamp.Rev {
			continue
		}
		if !channel.Involves(s.rd, lead, address.Value.Str(), field.Email) {
			return false, nil
		}
		return s.isChosen(lead.Ref())
	}
	return true, nil
}
