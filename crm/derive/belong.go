package derive

import (
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
)

// about are the links that say whose record it is where it names no account, the first
// that leads to one counts.
var about = []string{"contact", "opportunity", "case", "order", "lead"}

// belongs reports whether the record of e is found at the customer that it is about.
func (e entity) belongs() bool {
	switch e.name() {
	case "activity", "feedback", "case":
		return e.isPartOf("account")
	}
	return false
}

// belong has what happened with a person, an opportunity, a case or a lead belong to
// their account, and what happened with a lead also once the lead is converted. Until
// then it is where the lead is.
func belong(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		var err error
		switch {
		case now.Deleted:
		case e.belongs():
			err = e.findCustomer(d, was, now)
		case e.isFile():
			err = e.stayBeside(d, now)
		case was != nil && was.Root != now.Root:
			err = e.bringFiles(d, now)
		case e.name() == "lead" && !e.link(now, "converted_account").IsZero() && (was == nil || e.link(was, "converted_account").IsZero()):
			err = e.bringAlong(d, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findCustomer sets the account of a record that names none, or got it from somebody whom
// it is not about after all.
func (e entity) findCustomer(d *decide.Draft, was, r *crm.Record) error {
	if !e.parent(r).IsZero() && !e.corrected(was, r) {
		return nil
	}
	for _, name := range about {
		at := e.of(d, name)
		if at.Entity == nil || e.link(r, name).IsZero() {
			continue
		}
		other, err := d.Record(at.ID, e.link(r, name))
		if err != nil {
			return err
		}
		if other == nil || other.Deleted {
			continue
		}
		if done, err := e.follow(d, r, at, other); done || err != nil {
			return err
		}
	}
	return nil
}

// corrected reports whether the record is about somebody else now, and nobody has entered
// its account.
func (e entity) corrected(was, now *crm.Record) bool {
	return was != nil && now.Cell(e.Field(e.Parent).ID).Stamp.Derived() && slices.ContainsFunc(about, func(name string) bool { return e.link(was, name) != e.link(now, name) })
}

// follow gives r the account of another record, and reports whether there is one.
func (e entity) follow(d *decide.Draft, r *crm.Record, at entity, other *crm.Record) (bool, error) {
	name := "account"
	if at.name() == "lead" {
		name = "converted_account"
	}
	id := at.link(other, name)
	if id.IsZero() {
		if at.name() == "lead" {
			return d.Join(r, other)
		}
		return false, nil
	}
	account, err := d.Record(e.of(d, "account").ID, id)
	if account == nil || err != nil {
		return false, err
	}
	joined, err := d.Join(r, account)
	if !joined || err != nil {
		return false, err
	}
	d.Set(r, e.Field(e.Parent).ID, crm.LinkValue(id))
	if person := e.Field("contact"); at.name() == "lead" && person != nil && e.link(r, "contact").IsZero() {
		d.Set(r, person.ID, crm.LinkValue(at.link(other, "converted_contact")))
	}
	return true, nil
}

// bringAlong gives what happened with a lead to the account that it has become.
func (e entity) bringAlong(d *decide.Draft, lead *crm.Record) error {
	e.put(d, lead, "converted_at", crm.InstantMillis(d.Now().Millis()))
	var all []*crm.Record
	for r, err := range d.Under(lead.ID) {
		if err != nil {
			return err
		}
		all = append(all, r)
	}
	if len(all) > crm.MaxMerged {
		return refuse(d, e, lead, &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("more than %d calls, notes and tasks would go to the account; delete those that nobody needs first", crm.MaxMerged)})
	}
	for _, r := range all {
		at := entityOf(d, r)
		if !at.belongs() || !at.parent(r).IsZero() {
			continue
		}
		if _, err := at.follow(d, r, e, lead); err != nil {
			return err
		}
	}
	return nil
}

// link returns where the field leads, zero if it is none or empty.
func (e entity) link(r *crm.Record, name string) crm.RecordID {
	if f := e.Field(name); f != nil && f.Kind == crm.Link {
		return r.Value(f.ID).Link()
	}
	return crm.RecordID{}
}
