package sales

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// A Conversion is a request to convert a lead.
type Conversion struct {
	Lead    *crm.Record
	Account *crm.Record // existing account; nil creates one
	Contact *crm.Record // existing contact; nil creates one

	Territory         string      // the lead's territory code, used for a new account
	CreateOpportunity bool        // in addition to the account and the contact
	OpportunityInputs []crm.Input // field values for the opportunity

	idSource crm.RecordID // what the IDs of new records are derived from; zero: the lead's ID
}

// A RecordRef identifies a record that a conversion creates or fills.
type RecordRef struct {
	Entity *crm.Entity
	ID     crm.RecordID
}

// Ops returns the ops that convert the lead, and the resulting account, contact and optional opportunity.
// In existing records, only empty fields are filled, and a contact gains the lead's addresses and numbers.
// The caller must set BaseVersion on the ops. The error
// has code unavailable if the schema does not support conversion.
func (c *Conversion) Ops(schema *crm.Schema) ([]crm.Op, []RecordRef, error) {
	lead, account, contact, opportunity := schema.Entity("lead"), schema.Entity("account"), schema.Entity("contact"), schema.Entity("opportunity")
	if lead == nil || account == nil || contact == nil || opportunity == nil || lead.Field(field.ConvertedAccount) == nil {
		const message = "the cluster does not support lead conversion yet; upgrade all masters"
		return nil, nil, &crm.Error{Code: crm.CodeUnavailable, Op: "lead.convert", Message: message}
	}
	targets := []RecordRef{{account, c.id(account, c.Account)}, {contact, c.id(contact, c.Contact)}}
	accountLink := crm.LinkValue(targets[0].ID)

	values := copyFields(lead, c.Lead, account, derive.LeadToAccount.Renamed, derive.LeadToAccount.Skipped)
	if values.get(account, field.Name).IsNull() {
		values.set(account, field.Name, crm.TextValue(derive.PersonName(lead.Row(c.Lead))))
	}
	if c.Territory != "" && c.Account == nil {
		values.set(account, field.Territory, crm.TextValue(c.Territory))
	}
	ops := appendFillOp(nil, targets[0], c.Account, values)

	values = copyFields(lead, c.Lead, contact, derive.LeadToContact.Renamed, derive.LeadToContact.Skipped)
	values.set(contact, field.Account, accountLink)
	values.keepContactDetails(contact.Row(c.Contact))
	ops = appendFillOp(ops, targets[1], c.Contact, values)

	links := inputs{}
	links.set(lead, field.ConvertedAccount, accountLink)
	links.set(lead, field.ConvertedContact, crm.LinkValue(targets[1].ID))
	if c.CreateOpportunity {
		targets = append(targets, RecordRef{opportunity, c.id(opportunity, nil)})
		ops = appendFillOp(ops, targets[2], nil, c.opportunityValues(lead, opportunity, targets))
		links.set(lead, field.ConvertedOpportunity, crm.LinkValue(targets[2].ID))
	}
	status := inputs{}
	status.set(lead, field.Status, crm.ChoiceValue("converted"))
	ops = append(ops, crm.Op{Kind: crm.OpPatch, Entity: lead.ID, Record: c.Lead.ID, Cells: status.sorted()})
	return appendFillOp(ops, RecordRef{lead, c.Lead.ID}, nil, links), targets, nil
}

// id returns the ID of the existing record, or one derived from the lead's ID.
func (c *Conversion) id(e *crm.Entity, existing *crm.Record) crm.RecordID {
	if existing != nil {
		return existing.ID
	}
	return cmp.Or(c.idSource, c.Lead.ID).Derive(e.Name)
}

// AvoidUsedIDs makes Ops give the new records IDs that no live record in v has. The IDs are predictable, and
// the lead's values must not go into a record that someone created with one of them.
func (c *Conversion) AvoidUsedIDs(v crm.View) error {
	for _, name := range []string{"account", "contact", "opportunity"} {
		e := v.Schema().Entity(name)
		if e == nil {
			continue
		}
		r, err := v.Record(e.ID, c.id(e, nil))
		if err != nil {
			return err
		}
		if r != nil && !r.Deleted {
			c.idSource = r.ID
			return c.AvoidUsedIDs(v)
		}
	}
	return nil
}

// opportunityValues returns the opportunity's values from the request, with defaults from the lead.
func (c *Conversion) opportunityValues(lead, opportunity *crm.Entity, targets []RecordRef) inputs {
	values := inputs{}
	for _, name := range []string{field.LeadSource, field.Campaign, field.Owner} {
		values.set(opportunity, name, lead.Row(c.Lead).Value(name))
	}
	name := cmp.Or(lead.Row(c.Lead).Value(field.Company).String(), derive.PersonName(lead.Row(c.Lead)))
	if c.Account != nil {
		name = cmp.Or(targets[0].Entity.TitleOf(c.Account), name)
	}
	values.set(opportunity, field.Name, crm.TextValue(name))
	for _, in := range c.OpportunityInputs {
		if !in.Value.IsNull() {
			values[in.Field] = in.Value
		}
	}
	values.set(opportunity, field.Account, crm.LinkValue(targets[0].ID))
	values.set(opportunity, field.Contact, crm.LinkValue(targets[1].ID))
	return values
}

// copyFields returns the values of r for the matching fields of another entity, including custom fields. A
// field matches the target field with the same name, unless names maps it to a different name. Fields
// listed in except are skipped.
func copyFields(from *crm.Entity, r *crm.Record, to *crm.Entity, names map[string]string, except []string) inputs {
	out := inputs{}
	for _, f := range from.Fields {
		name := cmp.Or(names[f.Name], f.Name)
		if target := to.Field(name); target != nil && target.Kind == f.Kind && target.Target == f.Target && !slices.Contains(except, f.Name) {
			out.set(to, name, r.Value(f.ID))
		}
	}
	return out
}

// inputs holds the field values that one op sets.
type inputs map[crm.FieldID]crm.Value

func (in inputs) get(e *crm.Entity, name string) crm.Value {
	if f := e.Field(name); f != nil {
		return in[f.ID]
	}
	return crm.Value{}
}

// set stores v as the value of the named field. It skips a value that the field does not accept, since an
// admin may have changed its options. It also skips encrypted values, which can be decrypted only in their
// own record and must be entered again.
func (in inputs) set(e *crm.Entity, name string, v crm.Value) {
	if f := e.Field(name); f != nil && !f.ReadOnly && !v.IsNull() && v.Kind() != crm.Encrypted && f.Check(v) == nil {
		in[f.ID] = v
	}
}

// keepContactDetails adds the addresses and numbers for which an existing record has no empty field to its sets, as a
// merge would.
func (in inputs) keepContactDetails(existing crm.Row) {
	e := existing.Entity
	for _, f := range e.Fields {
		set, v := e.Field(catalog.Builtins().Field(e, f).KeptIn), in[f.ID]
		if set != nil && !set.Retired && !v.IsNull() && existing.Has(f.Name) && !existing.HasDetail(v) {
			in.set(e, set.Name, crm.ChoicesValue(slices.Concat(in[set.ID].Set(), set.Holding(v).Set())...))
		}
	}
}

func (in inputs) sorted() []crm.Input {
	out := make([]crm.Input, 0, len(in))
	for f, v := range in {
		out = append(out, crm.Input{Field: f, Value: v})
	}
	slices.SortFunc(out, func(a, b crm.Input) int { return cmp.Compare(a.Field, b.Field) })
	return out
}

// appendFillOp appends an op that fills the record's empty fields. existing is nil for a new record.
func appendFillOp(ops []crm.Op, p RecordRef, existing *crm.Record, values inputs) []crm.Op {
	if existing != nil {
		for f := range values {
			if def := p.Entity.FieldByID(f); !existing.Value(f).IsNull() && def.ElementKind() == def.Kind { // a fill adds to a set
				delete(values, f)
			}
		}
	}
	if len(values) == 0 {
		return ops
	}
	return append(ops, crm.Op{Kind: crm.OpFill, Entity: p.Entity.ID, Record: p.ID, Cells: values.sorted()})
}
