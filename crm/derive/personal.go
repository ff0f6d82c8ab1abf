package derive

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// PersonName returns the name of a lead or contact, or else their email address.
func PersonName(person crm.Row) string {
	name := person.Value(field.FirstName).String() + " " + person.Value(field.LastName).String()
	return cmp.Or(strings.TrimSpace(name), person.Value(field.Email).String())
}

// IsPersonalAccount reports whether a contact's account has the contact's name, or had it earlier. The caller must
// check that the account has no other contact.
func IsPersonalAccount(account, contact crm.Row) bool {
	return contact.Text(field.PersonalAccount) == account.Record.ID.String() || IsNamedAfter(account, contact)
}

// IsNamedAfter reports whether an account has a contact's name.
func IsNamedAfter(account, contact crm.Row) bool {
	name := dedupe.NormalizePersonName(PersonName(contact))
	return name != "" && name == dedupe.NormalizePersonName(account.Text(field.Name))
}

// personalInputs are the fields of a contact on which a personal account depends.
var personalInputs = []string{field.Account, field.FirstName, field.LastName, field.Email, field.MailingAddress}

// updatePersonalAccounts notes on each changed contact whether its account is a personal one, and passes a new name or
// address on to that account.
func updatePersonalAccounts(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "contact" || now.Deleted || !e.isChildOf("account") {
			continue
		}
		before, contact, marker := e.Row(was), e.Row(now), e.Field(field.PersonalAccount)
		isChanged := func(name string) bool { return !before.Value(name).Equal(contact.Value(name)) }
		if marker == nil || !marker.Internal || !slices.ContainsFunc(personalInputs, isChanged) {
			continue
		}
		r, err := e.linkedRecord(d, now, field.Account)
		if err != nil {
			return err
		}
		if r == nil {
			continue
		}
		account, stayed := entityOf(d, r).Row(r), !isChanged(field.Account)
		if !IsPersonalAccount(account, contact) && !(stayed && IsNamedAfter(account, before)) {
			continue
		}
		d.Set(now, marker.ID, crm.TextValue(r.ID.String()))
		if stayed {
			if err := followContact(d, account, before, contact); err != nil {
				return err
			}
		}
	}
	return nil
}

// followContact replaces the name and the addresses that an account had in common with its only contact.
func followContact(d *decide.Draft, account, before, contact crm.Row) error {
	for other, err := range (entity{contact.Entity}).under(d, "account", account.Record.ID) {
		if err != nil || other.ID != contact.Record.ID {
			return err
		}
	}
	set := func(name string, v crm.Value) {
		if f := account.Field(name); f != nil && !f.Retired && f.Check(v) == nil && !v.Equal(account.Value(name)) {
			d.Enter(account.Record, f.ID, v)
		}
	}
	if name := PersonName(contact); name != "" && name != PersonName(before) && IsNamedAfter(account, before) {
		set(field.Name, crm.TextValue(name))
	}
	old, address := before.Value(field.MailingAddress), contact.Value(field.MailingAddress)
	if account.Value(field.BillingAddress).Equal(old) {
		set(field.BillingAddress, address)
	}
	if !old.IsNull() && account.Value(field.ShippingAddress).Equal(old) {
		set(field.ShippingAddress, address)
	}
	return nil
}
