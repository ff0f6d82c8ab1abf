package derive

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A LeadMapping says which values a conversion copies from a lead to one of its results. By default, a value goes to the
// field with the same name and kind.
type LeadMapping struct {
	link    string            // the lead's link to the result
	Renamed map[string]string // the result's field names, by the lead's
	Skipped []string          // the lead's fields that are not copied
}

// The mappings of a lead conversion.
var (
	LeadToContact = LeadMapping{
		link:    field.ConvertedContact,
		Renamed: map[string]string{field.Address: field.MailingAddress},
		Skipped: []string{field.ExternalID, field.Status, field.Territory, field.Rating},
	}
	LeadToAccount = LeadMapping{
		link:    field.ConvertedAccount,
		Renamed: map[string]string{field.Company: field.Name, field.Address: field.BillingAddress},
		Skipped: []string{field.Email, field.OtherEmails, field.OtherPhones, field.Description, field.Tags,
			field.ExternalID, field.Status, field.Territory},
	}
)

// passLateValues passes on the values of a lead that were entered concurrently with its conversion, whichever arrives first.
// They replace what the conversion put into a record that it created, if their site holds it. Any other record may be one
// that their author cannot edit, so it keeps its value, and a review item has the lead's.
func (step conversionStep) passLateValues(was, lead *crm.Record, m LeadMapping) error {
	conversion := step.Row(lead).Cell(m.link)
	if was == nil || conversion == nil {
		return nil
	}
	target, err := step.linkedRecord(step.d, lead, m.link)
	if target == nil {
		return err
	}
	converts, missedConversion := !step.Row(was).Has(m.link), !step.d.Saw(conversion.Stamp)
	created := target.Cell(crm.FieldCreatedAt)
	isNew := created != nil && created.Stamp == conversion.Stamp
	for _, from := range step.Fields {
		c, to := lead.Cell(from.ID), m.lateTarget(from, entityOf(step.d, target))
		if c == nil || to == nil || c.Value.IsNull() || c.Stamp.Derived() || c.Value.Kind() == crm.Encrypted {
			continue
		}
		if isLate := converts && !step.d.Saw(c.Stamp) || missedConversion && isWritten(was, lead, from); !isLate {
			continue
		}
		late, current := *c, target.Cell(to.ID)
		if to.Kind == crm.Choices {
			late.Value = crm.ChoicesValue(slices.Concat(target.Value(to.ID).Set(), c.Value.Set())...)
		}
		isCopy := current == nil || current.Stamp == conversion.Stamp || current.Value.Equal(was.Value(from.ID))
		switch isHeld := step.d.Writable(target); {
		case isHeld && late.Value.Equal(target.Value(to.ID)): // otherwise the outcome would disclose another site's value
		case isHeld && isNew && isCopy && !to.Unique && to.Check(late.Value) == nil:
			step.d.Enter(target, to.ID, late.Value)
		default:
			step.d.ReportUnapplied(target, to, late, fmt.Sprintf(
				"%s was changed on the lead while another site converted it to %s; the lead's value was not copied",
				from.Label, entityOf(step.d, target).TitleOf(target)))
		}
	}
	return nil
}

// lateTarget returns the field of e that gets a late value of the lead's field, or nil. Opt-outs and owners have their
// own rules.
func (m LeadMapping) lateTarget(from *crm.Field, e entity) *crm.Field {
	to := e.Field(cmp.Or(m.Renamed[from.Name], from.Name))
	if to == nil || to.ID < crm.FirstField || to.ReadOnly || to.Retired || to.Kind != from.Kind || to.Target != from.Target ||
		to.ConflictPolicy() == crm.Strictest || from.Name == field.Owner || slices.Contains(m.Skipped, from.Name) {
		return nil
	}
	return to
}
