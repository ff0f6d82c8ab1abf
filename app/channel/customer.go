package channel

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// A Customer is whom a case is for. Everyone else with whom the case has a conversation is a third party.
type Customer struct {
	rd        *store.Reader
	about     crm.Row
	addresses []string
	// Address gets the email that answers no particular message. It is empty if none is known.
	Address string
}

// CustomerOf returns the customer of a case, or of the case that r belongs to. If r has no case, its own links count.
// The order of preference is the contact, the lead, the requester's address and the account.
func CustomerOf(rd *store.Reader, r *crm.Record) (Customer, error) {
	supportCase, err := rd.Record(catalog.Case, rd.Row(r).Link(field.Case))
	c := Customer{rd: rd, about: rd.Row(cmp.Or(supportCase, r))}
	for _, name := range []string{field.Contact, field.Lead, field.RequesterEmail, field.Account} {
		switch v := c.about.Value(name); v.Kind() {
		case crm.Email:
			c.Address, c.addresses = cmp.Or(c.Address, v.Str()), append(c.addresses, v.Str())
		case crm.Link:
			party, linkErr := app.LinkedRecord(rd, c.about.Entity, c.about.Record, name)
			err = cmp.Or(err, linkErr)
			c.Address = cmp.Or(c.Address, rd.Row(party).Text(field.Email))
			c.addresses = append(c.addresses, rd.Row(party).Emails()...)
		}
	}
	return c, err
}

// Has reports whether the case or its linked records name the address.
func (c Customer) Has(address string) bool { return containsAddress(c.addresses, address) }

func containsAddress(list []string, address string) bool {
	return address != "" && slices.ContainsFunc(list, func(a string) bool { return strings.EqualFold(a, address) })
}

// isThirdParty reports whether an email from or to the addresses leaves out the customer, the contacts of their account,
// and all who have written for them. It returns presumed if the conversation says nothing about any of the addresses.
func (c Customer) isThirdParty(addresses []string, presumed bool) (bool, error) {
	if slices.ContainsFunc(addresses, c.Has) {
		return false, nil
	}
	messages, err := c.messages()
	if err != nil {
		return false, err
	}
	isColleague := func(contact *crm.Record) bool {
		return c.about.Has(field.Account) && contact.Root == c.about.Link(field.Account)
	}
	for _, address := range addresses {
		if contacts, err := WithAddress(c.rd, catalog.Contact, address); err != nil || slices.ContainsFunc(contacts, isColleague) {
			return false, err
		}
		for _, m := range messages {
			isWritten := m.Text(field.Direction) == "in" && cmp.Or(m.Text(field.Automatic), "bulk") == "bulk"
			if m.Value(field.ThirdParty).Bool() {
				presumed = presumed || Involves(c.rd, m.Record, address, field.Sender, field.Recipients, field.Copies)
			} else if isWritten && containsAddress([]string{Author(m), m.Text(field.ReplyTo)}, address) {
				return false, nil
			}
		}
	}
	return presumed, nil
}

// messages returns the activities of the case. Without a case, the record stands for its conversation.
func (c Customer) messages() (rows []crm.Row, _ error) {
	e := c.rd.Schema().EntityByID(catalog.Activity)
	if !c.isOfCase() || e == nil || e.Field(field.Case) == nil {
		return []crm.Row{c.about}, nil
	}
	for r, err := range c.rd.Having(e, e.Field(field.Case), crm.LinkValue(c.about.Record.ID)) {
		if err != nil {
			return nil, err
		}
		rows = append(rows, e.Row(r))
	}
	return rows, nil
}

func (c Customer) isOfCase() bool { return c.about.Exists() && c.about.Record.Entity == catalog.Case }

// MarkThirdParty sets third_party in the values v of an email about a record, which may be the email that it answers.
// Unknown addresses are third parties if presumed is set, if that email is with a third party, or if the company writes
// to them on a case whose customer has an address.
func MarkThirdParty(rd *store.Reader, v Values, about *crm.Record, presumed bool) error {
	row := rd.Row(about)
	presumed = presumed || about.Entity == catalog.Activity && row.Value(field.ThirdParty).Bool()
	if !presumed && about.Entity != catalog.Case && !row.Has(field.Case) {
		return nil
	}
	c, err := CustomerOf(rd, about)
	if err != nil {
		return err
	}
	var addresses []string
	if v[field.Direction].Str() != "in" {
		addresses = slices.Concat(SplitAddresses(v[field.Recipients]), SplitAddresses(v[field.Copies]))
		presumed = presumed || c.isOfCase() && c.Address != ""
	} else {
		addresses = []string{author(v[field.Sender], v[field.RelayedBy], v[field.ReplyTo])}
	}
	isThirdParty, err := c.isThirdParty(addresses, presumed)
	if v[field.ThirdParty] = (crm.Value{}); isThirdParty {
		v[field.ThirdParty] = crm.BoolValue(true)
	}
	return err
}

// Author returns the sender of a received message, or the unverified address for which its sender has relayed it.
func Author(m crm.Row) string {
	return author(m.Value(field.Sender), m.Value(field.RelayedBy), m.Value(field.ReplyTo))
}

func author(sender, relay, replyTo crm.Value) string {
	if !relay.IsNull() && relay.Equal(sender) {
		return replyTo.Str()
	}
	return sender.Str()
}
