package derive

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// personChildren are the entities whose records belong to either a contact or a lead.
var personChildren = []string{"consent", "campaign_member"}

// followConversions carries the opt-outs, files and children of a converted lead over to its contact. It runs as a
// derivation instead of in the conversion's ops, so that it also covers opt-outs and consents that the
// conversion's author had not seen or that arrive later.
func followConversions(d *decide.Draft) error {
	for was, now := range d.Changes() {
		step := conversionStep{entityOf(d, now), d}
		var err error
		switch {
		case now.Deleted:
		case step.name() == "lead":
			err = cmp.Or(step.passOptOuts(was, now), step.passChildren(was, now), step.passFiles(was, now),
				step.passLateValues(was, now, LeadToContact), step.passLateValues(was, now, LeadToAccount))
		case step.isFile() && was == nil:
			err = step.passLateFile(now)
		case slices.Contains(personChildren, step.name()) && (was == nil || step.Row(was).Link(field.Lead) != step.Row(now).Link(field.Lead)):
			err = step.followLead(now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// A conversionStep applies lead conversions to the records of one entity in a draft.
type conversionStep struct {
	entity
	d *decide.Draft
}

// passOptOuts copies the lead's opt-outs to the contact's fields of the same name, when the lead is
// converted and whenever one is set afterward. The author's site need not hold the contact's territory: the
// edit of the lead is accepted, so the opt-out must not be lost.
func (step conversionStep) passOptOuts(was, lead *crm.Record) error {
	record, err := step.linkedRecord(step.d, lead, field.ConvertedContact)
	if record == nil || err != nil {
		return err
	}
	contact, isConversion := entityOf(step.d, record), isWritten(was, lead, step.Field(field.ConvertedContact))
	for _, from := range step.Fields {
		to, v := contact.Field(from.Name), lead.Value(from.ID)
		if to != nil && to.Kind == from.Kind && to.IsOptOut(v) && !to.Stricter(record.Value(to.ID), v) && (isConversion || isWritten(was, lead, from)) {
			step.d.Enter(record, to.ID, v)
		}
	}
	return nil
}

// isWritten reports whether the mutation wrote the field, even with the value that it already had. A link
// that a merge redirected does not count, and neither do the values that a restore brings back.
func isWritten(was, now *crm.Record, f *crm.Field) bool {
	c := now.Cell(f.ID)
	if c == nil || was == nil {
		return c != nil
	}
	old := was.Cell(f.ID)
	return !was.Merged() && (old == nil || old.Stamp != c.Stamp)
}

// passChildren links the lead's children to its contact when the lead's converted_contact field changes.
func (step conversionStep) passChildren(was, lead *crm.Record) error {
	var previous crm.RecordID
	if was != nil {
		previous = step.Row(was).Link(field.ConvertedContact)
	}
	if previous == step.Row(lead).Link(field.ConvertedContact) {
		return nil
	}
	children, err := step.recordsAbout(step.d, lead, personChildren...)
	if err != nil {
		return err
	}
	for _, c := range children {
		child := entityOf(step.d, c)
		if id := child.Row(c).Link(field.Contact); id.IsZero() || id == previous {
			if err := (conversionStep{child, step.d}).placeChild(c, lead); err != nil {
				return err
			}
		}
	}
	return nil
}

// followLead calls placeChild for a child that is new, or that a merge or unmerge moved to another lead. A
// child that already has a contact keeps it, unless the lead is no longer converted.
func (step conversionStep) followLead(child *crm.Record) error {
	lead, err := step.linkedRecord(step.d, child, field.Lead)
	if lead == nil || err != nil {
		return err
	}
	if !step.Row(child).Link(field.Contact).IsZero() && !entityOf(step.d, lead).Row(lead).Link(field.ConvertedContact).IsZero() {
		return nil
	}
	return step.placeChild(child, lead)
}

// placeChild links a child of the lead to the lead's converted contact and moves it to that contact's
// territory. If there is no such contact, the child moves to the lead's territory. A contact that a user
// entered is kept.
func (step conversionStep) placeChild(child, lead *crm.Record) error {
	if !step.isChildOf("contact") {
		return nil
	}
	f := step.Field(step.Parent)
	if c := child.Cell(f.ID); c != nil && !c.Value.IsNull() && !c.Stamp.Derived() {
		return nil
	}
	contact, err := entityOf(step.d, lead).linkedRecord(step.d, lead, field.ConvertedContact)
	if err != nil {
		return err
	}
	person, link := lead, crm.Value{}
	if contact != nil && step.d.Writable(contact) {
		person, link = contact, crm.LinkValue(contact.ID)
	}
	moved, err := step.d.MoveToRootOf(child, person)
	if moved && err == nil {
		step.d.Set(child, f.ID, link)
	}
	return err
}

// passFiles attaches the files of a lead to its contact when the lead is converted.
func (step conversionStep) passFiles(was, lead *crm.Record) error {
	if was == nil || step.Row(was).Has(field.ConvertedContact) {
		return nil
	}
	contact, err := step.linkedRecord(step.d, lead, field.ConvertedContact)
	if contact == nil {
		return err
	}
	return step.forEachFile(step.d, lead.Ref(), func(files entity, d *decide.Draft, file *crm.Record) error {
		files.attach(d, file, contact)
		return nil
	})
}

// passLateFile attaches a new file of a lead to the lead's contact if the author's node did not have the conversion.
func (step conversionStep) passLateFile(file *crm.Record) error {
	leads := step.entityNamed(step.d, "lead")
	id, parseErr := crm.ParseRecordID(step.Row(file).Text(field.Record))
	if leads.Entity == nil || step.Row(file).Text(field.Entity) != leads.Name || parseErr != nil {
		return nil
	}
	lead, err := step.d.Record(leads.ID, id)
	if conversion := leads.Row(lead).Cell(field.ConvertedContact); conversion == nil || step.d.Saw(conversion.Stamp) {
		return err
	}
	contact, err := leads.linkedRecord(step.d, lead, field.ConvertedContact)
	if contact != nil {
		step.attach(step.d, file, contact)
	}
	return err
}
