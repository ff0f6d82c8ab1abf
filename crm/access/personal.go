package access

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// addsPersonalAccount reports whether op creates the personal account of the contact of a new sales document in ops, or
// links the contact to it. The permission to create the document covers both.
//
// isDecision is false for the check of a new edit. By the time of a decision, another site may have given the contact an
// account, or created the same one.
func addsPersonalAccount(v crm.View, op *crm.Op, ops []crm.Op, isDecision bool) (bool, error) {
	s := v.Schema()
	accounts, contacts := s.Entity("account"), s.Entity("contact")
	if op.Kind != crm.OpFill || accounts == nil || contacts == nil {
		return false, nil
	}
	for i := range ops {
		e := s.EntityByID(ops[i].Entity)
		if ops[i].Kind != crm.OpCreate || e == nil || !slices.Contains(salesDocuments, e.Name) {
			continue
		}
		doc := e.Row(ops[i].Draft())
		account, contact := accounts.Ref(doc.Link(field.Account)), contacts.Ref(doc.Link(field.Contact))
		links := op.Ref() == contact && setsOnly(contacts, op, field.Account) && contacts.Row(op.Draft()).Link(field.Account) == account.ID
		if account.ID.IsZero() || contact.ID.IsZero() || !links && op.Ref() != account {
			continue
		}
		stored, accountErr := v.Record(account.Entity, account.ID)
		person, contactErr := v.Record(contact.Entity, contact.ID)
		if err := cmp.Or(accountErr, contactErr); err != nil || person == nil {
			return false, err
		}
		isOtherChange := func(other crm.Op) bool {
			hasOwner := isDecision || accounts.Row(other.Draft()).Link(field.Owner) == contacts.Row(person).Link(field.Owner)
			isCopy := other.Kind == crm.OpFill && setsOnly(accounts, &other, field.Name, field.BillingAddress, field.Owner, field.Territory)
			return other.Ref() == account && !(isCopy && hasOwner)
		}
		switch {
		case slices.ContainsFunc(ops, isOtherChange):
			return false, nil
		case isDecision:
			return stored == nil || account.ID == contact.ID.Derive("account"), nil
		}
		return stored == nil && !contacts.Row(person).Has(field.Account), nil
	}
	return false, nil
}

// setsOnly reports whether op sets no other fields of e than the named ones.
func setsOnly(e *crm.Entity, op *crm.Op, names ...string) bool {
	return !slices.ContainsFunc(op.Cells, func(c crm.Input) bool {
		f := e.FieldByID(c.Field)
		return f == nil || !slices.Contains(names, f.Name)
	})
}
