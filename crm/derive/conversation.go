package derive

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// routeCases makes sure that the owner or the queue of a case or a held email has it at their site.
func routeCases(d *decide.Draft) error {
	for was, now := range d.Changes() {
		e := entityOf(d, now)
		if e.name() != "case" && e.name() != "held_email" || now.Deleted || was != nil && was.Deleted {
			continue
		}
		assignee := field.Owner
		if !e.Row(now).Has(field.Owner) {
			assignee = field.Queue
		}
		changed := func(name string) bool { return e.Row(was).Link(name) != e.Row(now).Link(name) }
		if changed(assignee) || changed(field.Owner) {
			if err := (caseStep{e, d}).route(was, now, assignee); err != nil {
				return err
			}
		}
	}
	return nil
}

// A caseStep places the cases of a draft and their activities.
type caseStep struct {
	entity
	d *decide.Draft
}

// route moves a case to the site of the user or queue in its field link, if that site would not receive it. If the case
// must stay with its customer, the node at which a user reassigns it refuses the edit.
func (step caseStep) route(was, c *crm.Record, link string) error {
	d := step.d
	record, err := step.linkedRecord(d, c, link)
	assignee := d.Schema().Row(record)
	site := assignee.Text(field.Site)
	if site == "" || err != nil || assignee.HasEmail(d.Mutation().Actor) { // whoever takes a case can see it
		return err
	}
	if received, err := crm.SiteReceives(d.Before(), site, c.Territory); received || err != nil {
		return err
	}
	if moved, err := step.moveToSite(c, site); moved || err != nil {
		return err
	}
	if was == nil || !d.SetByOp(c, step.Field(link)) || d.IsImport() || !d.AtMaster() && !d.Optimistic() {
		return nil
	}
	message := fmt.Sprintf("the site %s does not hold the territory of this case: "+
		"assign it to someone else, or move its customer first", site)
	return d.Refuse(&crm.Error{Code: crm.CodeInvalid, Item: link, Message: message})
}

// moveToSite moves a case without an account or lead to the home territory of a site. Its contact moves with it, but
// only out of the head office territory, so that no branch loses a customer.
func (step caseStep) moveToSite(c *crm.Record, site string) (bool, error) {
	d := step.d
	home, ok, err := crm.HomeOfSite(d.Before(), site)
	if !ok || err != nil || !c.Root.IsZero() {
		return false, err
	}
	destination := &crm.Record{Territory: home}
	contact, err := step.linkedRecord(d, c, field.Contact)
	if err != nil {
		return false, err
	}
	if contact != nil {
		before := contact.Clone()
		if contact.Territory != crm.HeadOffice || !contact.Root.IsZero() || !d.Writable(contact) {
			return false, nil
		}
		if moved, err := d.MoveToRootOf(contact, destination); !moved || err != nil {
			return false, err
		}
		if err := entityOf(d, contact).moveContactRecords(d, before); err != nil {
			return false, err
		}
	}
	return d.MoveToRootOf(c, destination)
}

// placeConversations gives every activity of a case the root and territory of that case, whatever its other links are.
// It runs after all steps that can move either. Messages are children of their case, and files follow in placeFiles.
func placeConversations(d *decide.Draft) error {
	step := caseStep{entity{d.Schema().Entity("case")}, d}
	for was, now := range d.Changes() {
		if now.Deleted {
			continue
		}
		e := entityOf(d, now)
		c, err := caseOf(d, now)
		switch {
		case c != nil:
			err = step.placeActivity(now, c)
		case e.name() == "case" && was != nil && (leftRoot(was, now) || step.changedCustomer(was, now)):
			err = step.placeActivities(now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// caseOf returns the live case of r if r is an activity, or nil.
func caseOf(d *decide.Draft, r *crm.Record) (*crm.Record, error) {
	e := entityOf(d, r)
	if e.name() != "activity" || !e.inheritsAccount() || e.Row(r).Link(field.Case).IsZero() {
		return nil, nil
	}
	c, err := d.Record(e.entityNamed(d, e.Field(field.Case).Target).ID, e.Row(r).Link(field.Case))
	if c == nil || c.Deleted {
		return nil, err
	}
	return c, err
}

// leftRoot reports whether a record may have moved on its own. If its root moves, so does everything under that root.
func leftRoot(was, now *crm.Record) bool {
	return was.Root != now.Root || was.Territory != now.Territory && now.Root.IsZero() || was.Deleted && !now.Deleted
}

func (step caseStep) changedCustomer(was, now *crm.Record) bool {
	changed := func(name string) bool { return step.Row(was).Link(name) != step.Row(now).Link(name) }
	return changed(field.Account) || changed(field.Contact) || changed(field.Lead)
}

// placeActivities places the stored activities of a case.
func (step caseStep) placeActivities(c *crm.Record) error {
	d, activity := step.d, step.entityNamed(step.d, "activity")
	if !activity.inheritsAccount() || activity.Field(field.Case) == nil {
		return nil
	}
	count := 0
	for r, err := range d.Having(activity.Entity, activity.Field(field.Case), crm.LinkValue(c.ID)) {
		if count++; count > crm.MaxMovedRecords {
			return rejectLongHistory(d, step.entity, c)
		}
		if err == nil {
			r, err = d.Record(r.Entity, r.ID)
		}
		if err == nil && !r.Deleted && activity.Row(r).Link(field.Case) == c.ID {
			if err = step.placeActivity(r, c); err == nil {
				err = step.identifyWriter(r, c)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// placeActivity moves an activity to its case c. It gets the account of the case, unless a user has entered another.
func (step caseStep) placeActivity(r, c *crm.Record) error {
	d, row := step.d, step.d.Schema().Row(r)
	if r.Root != c.Root || r.Territory != c.Territory {
		if moved, err := d.MoveToRootOf(r, c); err != nil {
			return err
		} else if !moved {
			const message = "the site does not hold the territory of the linked case; head office can apply the edit"
			return d.Refuse(&crm.Error{Code: crm.CodeTerritory, Item: field.Case, Message: message})
		}
	}
	isWithLead := row.Has(field.Lead) && row.Link(field.Lead) == step.Row(c).Link(field.Lead) && !isUnattributed(row)
	if isWithLead && row.Cell(field.Contact) == nil {
		d.Set(r, row.Field(field.Contact).ID, step.Row(c).Value(field.Contact)) // the lead may have been converted
	}
	account := step.Row(c).Value(field.Account)
	if account.Equal(row.Value(field.Account)) {
		return nil
	}
	was, err := d.Before().Record(c.Entity, c.ID)
	if !row.Has(field.Account) || row.Cell(field.Account).Stamp.Derived() || row.Link(field.Account) == step.Row(was).Link(field.Account) {
		d.Set(r, row.Field(field.Account).ID, account)
	}
	return err
}

// isUnattributed reports whether the addresses of a message do not show that it is the customer's.
func isUnattributed(message crm.Row) bool {
	isFromRelay := message.Has(field.RelayedBy) && message.Value(field.RelayedBy).Equal(message.Value(field.Sender))
	return isFromRelay || message.Value(field.AuthenticationFailed).Bool() || message.Value(field.ThirdParty).Bool()
}

// identifyWriter links a message without a person to the contact or lead of its case c, if it is from or to their
// address. It also corrects a link that it has set before.
func (step caseStep) identifyWriter(r, c *crm.Record) error {
	row := step.d.Schema().Row(r)
	isEntered := func(name string) bool { return row.Has(name) && !row.Cell(name).Stamp.Derived() }
	if isEntered(field.Contact) || isEntered(field.Lead) || isUnattributed(row) {
		return nil
	}
	for _, name := range []string{field.Contact, field.Lead} {
		record, err := step.linkedRecord(step.d, c, name)
		if err != nil {
			return err
		}
		person := step.d.Schema().Row(record)
		if person.HasEmail(row.Text(field.Sender)) || person.HasEmail(row.Text(field.Recipients)) {
			step.d.Set(r, row.Field(name).ID, crm.LinkValue(record.ID))
		} else if row.Has(name) && row.Link(name) != step.Row(c).Link(name) {
			step.d.Set(r, row.Field(name).ID, crm.Value{})
		}
	}
	return nil
}
