package email

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/work"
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
	if found.customers != nil && !private {
		return true, nil
	}
	if len(found.external) == 0 || parent == nil {
		return false, nil
	}
	answers := !found.outbound && wasSentAs(s.rd, parent, m.earlierIDs()[0])
	continues := !private && slices.ContainsFunc(found.external, func(a string) bool { return tookPart(s.rd, parent, a) })
	creator, err := crm.CurrentEmail(s.rd, parent.Value(crm.FieldCreatedBy).Str())
	if err != nil {
		return false, err
	}
	isOwn, err := s.isOwner(creator)
	isOwn = isOwn || s.rd.Row(parent).Text(field.Mailbox) == s.box.Address
	if err != nil || !isOwn || !answers && !continues {
		return false, err
	}
	return s.trusts(parent, field.Mailbox, field.MessageID, field.Delivery, field.Sender, field.Recipients, field.Copies)
}

// isOwner reports whether a user owns the mailbox, or has its address and has left it to their successor. A successor who
// only receives its email is not the owner, and so cannot make it share more.
func (s sharingPolicy) isOwner(user string) (bool, error) {
	if s.box.IsOwner(user) || !strings.EqualFold(user, s.box.Address) {
		return s.box.IsOwner(user), nil
	}
	successor, err := work.RecipientAddress(s.rd, user)
	return s.box.IsOwner(successor), err
}

// trusts reports whether nobody but the owner and the sync has set the fields, and the record was never restored.
func (s sharingPolicy) trusts(r *crm.Record, fields ...string) (bool, error) {
	for _, name := range fields {
		c := s.rd.Row(r).Cell(name)
		if c == nil {
			continue
		}
		if ok, err := s.trustsEdit(c.Stamp); !ok {
			return false, err
		}
	}
	return r.Cell(crm.FieldRestored) == nil, nil
}

func (s sharingPolicy) trustsEdit(stamp crm.Stamp) (bool, error) {
	writer, err := crm.CurrentEmail(s.rd, stamp.Actor)
	if err != nil {
		return false, err
	}
	if isOwner, err := s.isOwner(writer); err != nil || writer != actor && !isOwner {
		return false, err
	}
	return access.Author{Actor: writer, Node: stamp.Node}.IsPlausible(s.rd)
}

// findCustomers returns the visible parties for which the owner has chosen the address.
func (s sharingPolicy) findCustomers(visible *store.Reader, address string) (channel.Parties, error) {
	return channel.FirstParties(func(entity crm.EntityID) (chosen []*crm.Record, _ error) {
		found, err := channel.WithAddress(visible, entity, address)
		for _, r := range found {
			if ok, err := s.isChosen(r.Ref(), address); err != nil {
				return nil, err
			} else if ok {
				chosen = append(chosen, r)
			}
		}
		return chosen, err
	})
}

// isChosen reports whether the owner entered one address of a customer, or has since emailed it from Tradepost. Each
// address counts separately, because a colleague can add another to the same record.
func (s sharingPolicy) isChosen(ref crm.RecordRef, address string) (bool, error) {
	customer, err := s.rd.Record(ref.Entity, ref.ID)
	entered, has := s.rd.Row(customer).EmailStamp(address)
	if !has {
		return false, err
	}
	if ok, err := s.enteredAddress(customer, address, entered); ok || err != nil {
		return ok, err
	}
	for r, err := range activitiesWith(s.rd, s.rd.Schema().EntityByID(ref.Entity).Name, crm.LinkValue(ref.ID)) {
		if err != nil {
			return false, err
		}
		if r.Value(catalog.ActivityDelivery).Str() != catalog.DeliverySent || !channel.Involves(s.rd, r, address, field.Recipients) {
			continue
		}
		if written := s.rd.Row(r).Cell(field.Recipients).Stamp; written.Actor != actor && written.Rev > entered.Rev {
			if ok, err := s.trusts(r, field.Recipients, field.Delivery); ok || err != nil {
				return ok, err
			}
		}
	}
	return false, nil
}

// enteredAddress reports whether the edit that entered an address was the owner's. A conversion only copies the
// address, so the owner must have chosen it for the lead.
func (s sharingPolicy) enteredAddress(customer *crm.Record, address string, entered crm.Stamp) (bool, error) {
	ok, err := s.trustsEdit(entered)
	if ok = ok && customer.Cell(crm.FieldRestored) == nil; !ok || customer.Entity != catalog.Contact {
		return ok, err
	}
	leads := s.rd.Schema().EntityByID(catalog.Lead)
	for lead, err := range s.rd.Having(leads, leads.Field(field.ConvertedContact), crm.LinkValue(customer.ID)) {
		if err != nil {
			return false, err
		}
		converted := s.rd.Row(lead).Cell(field.ConvertedContact).Stamp
		if converted.Rev = max(converted.Rev, entered.Rev); converted == entered { // a merge only raises the revision
			return s.isChosen(lead.Ref(), address)
		}
	}
	return true, nil
}
