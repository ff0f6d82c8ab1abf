package access

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Customer is the role of customers who use the portal. For this role, the access level "own" covers
// records that link to the customer's contact, and "team" covers records of the same account.
const Customer = "customer"

// CustomerActor returns the actor name of the customer with the given contact.
func CustomerActor(contact crm.RecordID) string { return crm.CustomerPrefix + contact.String() }

// IsCustomer reports whether the actor is a customer.
func IsCustomer(actor string) bool { return strings.HasPrefix(actor, crm.CustomerPrefix) }

// A customerIdentity identifies a customer actor by contact and account.
type customerIdentity struct{ contact, account crm.RecordID }

// loadCustomer looks up the actor's contact record and returns the customer role, or no roles if the
// contact no longer exists.
func (s *Scope) loadCustomer() ([]string, error) {
	e := s.view.Schema().Entity("contact")
	id, parseErr := crm.ParseRecordID(strings.TrimPrefix(s.actor, crm.CustomerPrefix))
	if e == nil || parseErr != nil {
		return nil, nil
	}
	r, err := s.view.Record(e.ID, id)
	if r == nil || r.Deleted || err != nil {
		return nil, err
	}
	s.customerIdentity = &customerIdentity{contact: r.ID}
	if f := e.Field("account"); f != nil {
		s.customerIdentity.account = r.Value(f.ID).Link()
	}
	s.changedRev = r.Stamp.Rev
	return []string{Customer}, nil
}

// salesDocuments are the entities whose drafts are hidden from customers.
var salesDocuments = []string{"quote", "order", "invoice", "credit_note"}

func isDraft(e *crm.Entity, r Row) bool {
	f := e.Field("status")
	return f != nil && slices.Contains(salesDocuments, e.Name) && r.Value(f.ID).Str() == "draft"
}

// relationTo returns the record's relation to the customer. known is false if the record links to no contact or
// account.
func (c *customerIdentity) relationTo(e *crm.Entity, r Row) (rel relation, known bool) {
	link := func(name string) crm.RecordID {
		if f := e.Field(name); f != nil && f.Target == name {
			return r.Value(f.ID).Link()
		}
		return crm.RecordID{}
	}
	contact, account := link("contact"), link("account")
	switch {
	case r.ID == c.contact, contact == c.contact:
		return self, true
	case !c.account.IsZero() && (r.ID == c.account || account == c.account):
		return teammate, true
	}
	return unrelated, !contact.IsZero() || !account.IsZero()
}
