package sales

import (
	"cmp"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/dedupe"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// AccountFor returns the account of a new quote, order or invoice that has a contact: its own, its opportunity's, the
// contact's, or else a new personal account; see [derive.IsPersonalAccount]. The ID is zero if
// v shows no such contact.
//
// The ops must precede the document's, and the caller must set their BaseVersion. They link a contact without an account
// to their personal account, give it their address, and link an opportunity without an account to it.
// v is what the author sees, and unscoped hides nothing.
func AccountFor(v, unscoped crm.View, doc crm.Row) (id crm.RecordID, ops []crm.Op, err error) {
	contact, err := liveRow(v, "contact", doc.Link(field.Contact))
	if contact.Field(field.Account) == nil || v.Schema().Entity("account") == nil {
		return id, nil, err
	}
	deal, err := liveRow(v, "opportunity", doc.Link(field.Opportunity))
	if err != nil {
		return id, nil, err
	}
	id = cmp.Or(doc.Link(field.Account), deal.Link(field.Account), contact.Link(field.Account))
	switch {
	case contact.Has(field.Account):
	case id.IsZero():
		id, ops, err = createPersonalAccount(v, unscoped, contact)
	default:
		ops, err = adoptPersonalAccount(v, unscoped, contact, id)
	}
	if err != nil || len(ops) == 0 && id != contact.Link(field.Account) {
		return id, nil, err
	}
	if deal.Link(field.Contact) == contact.Record.ID {
		ops = appendAccountLink(ops, deal, id)
	}
	return id, ops, nil
}

// createPersonalAccount derives the account's ID from the contact's, so that two offline sites create the same one. It
// skips the IDs in use, because they are predictable.
func createPersonalAccount(v, unscoped crm.View, contact crm.Row) (id crm.RecordID, ops []crm.Op, err error) {
	accounts := v.Schema().Entity("account")
	for id = contact.Record.ID.Derive("account"); ; id = id.Derive("again") {
		used, err := unscoped.Record(accounts.ID, id)
		if err != nil {
			return id, nil, err
		}
		if used == nil {
			break
		}
	}
	values := inputs{}
	values.set(accounts, field.Name, crm.TextValue(derive.PersonName(contact)))
	values.set(accounts, field.BillingAddress, contact.Value(field.MailingAddress))
	values.set(accounts, field.Owner, contact.Value(field.Owner))
	if contact.Record.Territory != crm.HeadOffice { // as in a lead conversion
		code, err := crm.CodeOfTerritory(unscoped, contact.Record.Territory)
		if err != nil {
			return id, nil, err
		}
		values.set(accounts, field.Territory, crm.TextValue(code))
	}
	return id, appendAccountLink(appendFillOp(nil, RecordRef{accounts, id}, nil, values), contact, id), nil
}

// adoptPersonalAccount returns no ops unless the account has the contact's name and no contacts.
func adoptPersonalAccount(v, unscoped crm.View, contact crm.Row, id crm.RecordID) ([]crm.Op, error) {
	account, err := liveRow(v, "account", id)
	name := dedupe.NameOf(contact.Entity, contact.Record)
	if name == "" || name != dedupe.NormalizePersonName(account.Text(field.Name)) {
		return nil, err
	}
	contacts := unscoped.Schema().EntityByID(contact.Entity.ID)
	for _, err := range unscoped.Children(crm.Child{Entity: contacts, Field: contacts.Field(field.Account)}, id) {
		return nil, err
	}
	values := inputs{}
	values.set(account.Entity, field.BillingAddress, contact.Value(field.MailingAddress))
	return appendAccountLink(appendFillOp(nil, RecordRef{account.Entity, id}, account.Record, values), contact, id), nil
}

// appendAccountLink appends an op that sets the account of r, unless it has one.
func appendAccountLink(ops []crm.Op, r crm.Row, account crm.RecordID) []crm.Op {
	values := inputs{}
	values.set(r.Entity, field.Account, crm.LinkValue(account))
	return appendFillOp(ops, RecordRef{r.Entity, r.Record.ID}, r.Record, values)
}

// liveRow returns the zero Row if the record is missing, deleted or erased.
func liveRow(v crm.View, entity string, id crm.RecordID) (crm.Row, error) {
	e := v.Schema().Entity(entity)
	if e == nil || id.IsZero() {
		return crm.Row{}, nil
	}
	r, err := v.Record(e.ID, id)
	if r == nil || err != nil || r.Deleted || r.Erased() {
		return crm.Row{}, err
	}
	return e.Row(r), nil
}
