package access

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// Customer is the role of customers who use the portal. For this role, the access level "own" covers
// records that link to the customer's contact, and "team" covers records of the contact's account. Neither
// covers a record of another account.
const Customer = "customer"

// CustomerActor returns the actor name of the customer with the given contact.
func CustomerActor(contact crm.RecordID) string { return crm.CustomerPrefix + contact.String() }

// IsCustomer reports whether the actor is a customer.
func IsCustomer(actor string) bool { return strings.HasPrefix(actor, crm.CustomerPrefix) }

// ContactOf reverses [CustomerActor]. ok is false for any other actor.
func ContactOf(actor string) (contact crm.RecordID, ok bool) {
	text, isCustomer := strings.CutPrefix(actor, crm.CustomerPrefix)
	contact, err := crm.ParseRecordID(text)
	return contact, isCustomer && err == nil
}

// A customerIdentity identifies a customer actor by contact and account.
type customerIdentity struct {
	contact, account crm.RecordID
	otherAccounts    []crm.RecordID // see [mergedAccounts]
}

// loadCustomer looks up the actor's contact record and returns the customer role, or no roles if the
// contact no longer exists.
func (s *Scope) loadCustomer() ([]string, error) {
	e := s.view.Schema().Entity("contact")
	id, ok := ContactOf(s.actor)
	if e == nil || !ok {
		return nil, nil
	}
	r, err := s.view.Record(e.ID, id)
	if r == nil || r.Deleted || r.Loading() || err != nil {
		return nil, err
	}
	s.customerIdentity = &customerIdentity{contact: r.ID}
	s.customerIdentity.account = e.Row(r).Link(field.Account)
	s.changedRev = r.Stamp.Rev
	if s.otherAccounts, err = mergedAccounts(s.view, e.Row(r)); err != nil {
		return nil, err
	}
	return []string{Customer}, nil
}

// mergedAccounts returns the personal accounts that merges of contacts into this one have left without a contact. A merge
// of the accounts would remain after a wrong merge is undone, and let two people see each other's invoices.
func mergedAccounts(v crm.View, contact crm.Row) (accounts []crm.RecordID, _ error) {
	link, marker := contact.Field(field.Account), contact.Field(field.PersonalAccount)
	if link == nil || marker == nil {
		return nil, nil
	}
	survivors := []crm.RecordID{contact.Record.ID}
	for i := 0; i < len(survivors); i++ { // the body appends to survivors
		for m, err := range crm.MergesInto(v, contact.Entity.Ref(survivors[i])) {
			if err != nil {
				return nil, err
			}
			source, parseErr := crm.ParseRecordID(m.Value(crm.MergeRecord).Str())
			if parseErr != nil || m.MergeUndoneRev() != 0 || slices.Contains(survivors, source) {
				continue
			}
			survivors = append(survivors, source)
			for _, offset := range []crm.FieldID{crm.MergedCellsOffset, crm.PriorCellsOffset} {
				id := m.Value(link.ID + offset).Link()
				if ok, err := isOrphanedAccount(v, contact, id, m.Value(marker.ID+offset).Str()); err != nil {
					return nil, err
				} else if ok {
					accounts = append(accounts, id)
				}
			}
		}
	}
	return accounts, nil
}

// isOrphanedAccount reports whether the account's ID equals personal, and the account has no contact.
func isOrphanedAccount(v crm.View, contact crm.Row, id crm.RecordID, personal string) (bool, error) {
	e := v.Schema().Entity("account")
	if e == nil || id.String() != personal {
		return false, nil
	}
	account, err := v.Record(e.ID, id)
	if account == nil || account.Deleted || err != nil {
		return false, err
	}
	for _, err := range v.Children(crm.Child{Entity: contact.Entity, Field: contact.Field(field.Account)}, id) {
		return false, err
	}
	return true, nil
}

// salesDocuments are the entities whose drafts are hidden from customers.
var salesDocuments = []string{"quote", "order", "invoice", "credit_note"}

func isDraft(e *crm.Entity, r Row) bool {
	f := e.Field(field.Status)
	return f != nil && slices.Contains(salesDocuments, e.Name) && r.Value(f.ID).Str() == "draft"
}

// customerRelation returns the record's relation to the customer. known is false if the record links to no
// contact or account.
//
// A record of another account is unrelated even if it names the customer's contact, because any user can
// choose that contact, and the contact may have moved.
func (s *Scope) customerRelation(e *crm.Entity, r Row, depth int) (rel relation, known bool, err error) {
	// idOf returns the record's ID if it is of the named entity, and otherwise its link to that entity.
	idOf := func(name string) crm.RecordID {
		if e.Name == name {
			return r.ID
		}
		if f := e.Field(name); f != nil && f.Target == name {
			return r.Value(f.ID).Link()
		}
		return crm.RecordID{}
	}
	contact, account := idOf("contact"), idOf("account")
	switch parent := e.Field(e.Parent); {
	case !account.IsZero() && account != s.account && !slices.Contains(s.otherAccounts, account):
		return unrelated, true, nil
	case isDraft(e, r):
		rel, err = s.creatorRelation(r.Value(crm.FieldCreatedBy).Str())
		return rel, true, err
	case contact != s.contact && !account.IsZero():
		return teammate, true, nil
	case contact != s.contact && !contact.IsZero() && e.Name == "message":
		rel, err = s.messageRelation(e, r, contact, depth)
		return rel, true, err
	case contact != s.contact:
		return unrelated, !contact.IsZero(), nil
	case account.IsZero() && parent != nil && !r.Value(parent.ID).IsNull(): // it has the account of its parent
		if depth >= maxAncestors {
			return unrelated, true, nil
		}
		if rel, _, err = s.parentRelation(parent, r.Value(parent.ID).Link(), depth); rel == unrelated || err != nil {
			return unrelated, true, err
		}
	}
	return self, true, nil
}

// messageRelation returns the relation of a message from or to another contact. If that is a colleague, it is that of its
// case, so that whoever takes over a case can read its earlier messages.
func (s *Scope) messageRelation(e *crm.Entity, r Row, contact crm.RecordID, depth int) (relation, error) {
	contacts, parent := s.view.Schema().Entity("contact"), e.Field(e.Parent)
	other, err := s.view.Record(contacts.ID, contact)
	if err != nil || s.account.IsZero() || contacts.Row(other).Link(field.Account) != s.account {
		return unrelated, err
	}
	rel, _, err := s.parentRelation(parent, r.Value(parent.ID).Link(), depth)
	return rel, err
}

// changedAccount reports whether r, a record of the entity "contact", is the customer's, and its last change
// set its account.
func (c *customerIdentity) changedAccount(e *crm.Entity, r *crm.Record) bool {
	f := e.Field(field.Account)
	return r.ID == c.contact && f != nil && r.Cell(f.ID) != nil && r.Cell(f.ID).Stamp == r.Stamp
}
