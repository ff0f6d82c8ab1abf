package email

import (
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/app/channel"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// wasSentAs reports whether Tradepost sent the email with that Message-ID. Whoever cites the ID has then seen the email,
// which cannot be said of the IDs that other programs choose.
func wasSentAs(rd *store.Reader, r *crm.Record, messageID string) bool {
	return !r.Value(catalog.ActivityDelivery).IsNull() && rd.Row(r).Text(field.MessageID) == messageID
}

// tookPart reports whether the address sent or openly received an email. One that may be forged or was not sent has no
// participants, and an address that a user wrote into a received email does not count.
func tookPart(rd *store.Reader, r *crm.Record, address string) bool {
	state := r.Value(catalog.ActivityDelivery).Str()
	if state == catalog.DeliveryDraft || state == catalog.DeliveryFailed || rd.Row(r).Value(field.AuthenticationFailed).Bool() {
		return false
	}
	if state != "" && rd.Row(r).Text(field.Direction) != "in" {
		return channel.Involves(rd, r, address, field.Recipients, field.Copies)
	}
	isEdited := func(name string) bool { return lastEditor(rd, r, name) != "" }
	received := slices.DeleteFunc([]string{field.Sender, field.Recipients, field.Copies}, isEdited)
	return !isEdited(field.AuthenticationFailed) && channel.Involves(rd, r, address, received...)
}

// lastEditor returns the last actor other than the sync who wrote one of the fields of an activity, or "".
func lastEditor(rd *store.Reader, r *crm.Record, fields ...string) string {
	var last crm.Stamp
	e := rd.Schema().EntityByID(r.Entity)
	for _, c := range r.Cells {
		f, s := e.FieldByID(c.Field), c.Stamp
		if f != nil && slices.Contains(fields, f.Name) && !s.Derived() && s.Actor != actor && s.HLC >= last.HLC {
			last = s
		}
	}
	return last.Actor
}

// takesPart reports whether the address takes part in the conversation of r, which is a case or an email. rd must be
// unscoped.
func takesPart(rd *store.Reader, r *crm.Record, address string) (bool, error) {
	if address == "" {
		return false, nil
	}
	name, value := field.Thread, rd.Row(r).Value(field.Thread)
	if r.Entity == catalog.Case {
		if ok, err := isContact(rd, rd.Row(r).Value(field.Contact), address); ok || err != nil {
			return ok, err
		}
		if lead, err := rd.Record(catalog.Lead, rd.Row(r).Link(field.Lead)); err != nil || rd.Row(lead).HasEmail(address) {
			return err == nil, err
		}
		name, value = field.Case, crm.LinkValue(r.ID)
	} else if tookPart(rd, r, address) {
		return true, nil
	} else if link := rd.Row(r).Value(field.Case); !link.IsNull() {
		c, err := rd.Record(catalog.Case, link.Link())
		if c == nil {
			return false, err
		}
		return takesPart(rd, c, address)
	}
	for other, err := range activitiesWith(rd, name, value) {
		if err != nil || tookPart(rd, other, address) {
			return err == nil, err
		}
	}
	return false, nil
}

// isContact reports whether the linked contact has the address.
func isContact(rd *store.Reader, link crm.Value, address string) (bool, error) {
	contact, err := rd.Record(catalog.Contact, link.Link())
	return rd.Row(contact).HasEmail(address), err
}

// activitiesWith yields the activities with a value in an indexed field, and none for an empty value or a hidden field.
func activitiesWith(rd *store.Reader, field string, v crm.Value) iter.Seq2[*crm.Record, error] {
	e := rd.Schema().EntityByID(catalog.Activity)
	if e == nil || e.Field(field) == nil || v.IsNull() {
		return func(func(*crm.Record, error) bool) {}
	}
	return rd.Having(e, e.Field(field), v)
}
