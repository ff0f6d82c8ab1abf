package access

import (
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// Customer is the role of customers who serve themselves. To it a right of level own reaches what
// names the person, and one of level team what belongs to the same account.
const Customer = "customer"

// CustomerActor returns the actor that the person of a contact is.
func CustomerActor(contact crm.RecordID) string { return crm.CustomerPrefix + contact.String() }

// IsCustomer reports whether the actor is a customer.
func IsCustomer(actor string) bool { return strings.HasPrefix(actor, crm.CustomerPrefix) }

// A person is the customer that an actor is.
type person struct{ contact, account crm.RecordID }

// knowCustomer looks the actor up among the contacts, and returns his roles: none if he is not
// there any more.
func (s *Sight) knowCustomer() ([]string, error) {
	e := s.view.Schema().Entity("contact")
	id, wrong := crm.ParseRecordID(strings.TrimPrefix(s.actor, crm.CustomerPrefix))
	if e == nil || wrong != nil {
		return nil, nil
	}
	r, err := s.view.Record(e.ID, id)
	if r == nil || r.Deleted || err != nil {
		return nil, err
	}
	s.person = &person{contact: r.ID}
	if f := e.Field("account"); f != nil {
		s.person.account = r.Value(f.ID).Link()
	}
	s.since = r.Stamp.Rev
	return []string{Customer}, nil
}

// papers are what a customer gets to see only when it is written to its end.
var papers = []string{"quote", "order", "invoice", "credit_note"}

func isDraft(e *crm.Entity, r Row) bool {
	f := e.Field("status")
	return f != nil && slices.Contains(papers, e.Name) && r.Value(f.ID).Str() == "draft"
}

// of returns how near a record is to the customer; known is false if it names nobody.
func (p *person) of(e *crm.Entity, r Row) (who standing, known bool) {
	link := func(name string) crm.RecordID {
		if f := e.Field(name); f != nil && f.Target == name {
			return r.Value(f.ID).Link()
		}
		return crm.RecordID{}
	}
	contact, account := link("contact"), link("account")
	switch {
	case r.ID == p.contact, contact == p.contact:
		return self, true
	case !p.account.IsZero() && (r.ID == p.account || account == p.account):
		return mate, true
	}
	return stranger, !contact.IsZero() || !account.IsZero()
}
