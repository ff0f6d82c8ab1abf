package privacy

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

// The placeholders of an export.
const (
	maskedText    = "(third party)"             // another person
	uncertainText = "(uncertain text left out)" // a part of the person's email that someone else may have written
)

// A Viewer is what the caller may see. A store.Reader implements it.
type Viewer interface {
	Schema() *crm.Schema
	FilterRecord(*crm.Record) (*crm.Record, error) // nil if the record is hidden
}

// Export returns the person's own records, and the passages of other records that certainly mention them or are attributed
// to them. It has an uncertain passage only if that is selected. It masks the names and contact details of other people.
func (d *Data) Export(caller Viewer) (disclosure.Export, error) {
	out := disclosure.Export{Records: []disclosure.ExportedRecord{}, AccessedBy: []disclosure.AccessSummary{}}
	for _, i := range d.Items {
		r, err := caller.FilterRecord(i.Record.Clone())
		if err != nil {
			return out, err
		}
		record, err := d.exportRecord(i, cmp.Or(caller.Schema().EntityByID(i.Entity.ID), i.Entity), caller)
		switch {
		case err != nil:
			return out, err
		case len(record.Fields)+len(record.PreviousValues) == 0:
		case r == nil || caller.Schema().EntityByID(r.Entity) == nil:
			out.Withheld++
		default:
			out.Records = append(out.Records, record)
		}
	}
	return out, d.maskOthers(out.Records)
}

// exportRecord returns the values of an item. e has the fields that the caller may see.
func (d *Data) exportRecord(i *Item, e *crm.Entity, caller Viewer) (disclosure.ExportedRecord, error) {
	out := disclosure.ExportedRecord{ID: i.Record.ID.String(), Entity: e.Name, Kind: e.Label, Part: i.Relation, Deleted: i.Record.Deleted,
		CreatedAt: i.Value(field.CreatedAt).Time(), Source: trimmedText(i.Row, field.CreatedBy), Fields: []disclosure.ExportedField{}}
	if !i.Has(field.CreatedAt) { // a merged record
		out.CreatedAt = i.Record.Stamp.HLC.Time()
	}
	add := func(f *crm.Field, text string, earlier bool) {
		list, exported := &out.Fields, disclosure.ExportedField{Name: f.Name, Label: f.Label, Value: text}
		if earlier {
			list = &out.PreviousValues
		}
		if text != "" && !slices.Contains(*list, exported) {
			*list = append(*list, exported)
		}
	}
	isForOthers := d.isSentToThirdParty(i)
	isWhole := (i.isOwn() || i.isCustomer || i.isExported) && !e.System && !isForOthers && !i.isCopy
	if f := e.Field(field.Recipients); f != nil && isForOthers {
		add(f, i.Text(field.Recipients), false)
	}
	for _, m := range i.Matches {
		switch {
		case e.System || isWhole || e.FieldByID(m.cell) == nil:
		case m.Applies() && m.disclosed != nil:
			for _, text := range m.disclosed {
				add(m.Field, text, m.Earlier)
			}
		case m.Applies():
			add(m.Field, m.Sentence(), m.Earlier)
		case m.Reason == disclosure.Unbounded:
			add(m.Field, uncertainText, m.Earlier)
		}
	}
	printed, err := d.printedDetails(i, caller.Schema())
	if err != nil {
		return out, err
	}
	out.Fields = append(out.Fields, printed...)
	if i.Relation == disclosure.Document && e.Field(field.Number) != nil {
		add(e.Field(field.Number), trimmedText(i.Row, field.Number), false)
	}
	if !isWhole {
		return out, nil
	}
	out.Title = e.TitleOf(i.Record)
	history, historyErr := d.view.History(i.Record)
	merged, err := d.view.mergedInto(i.Record)
	err = cmp.Or(historyErr, err)
	for age, state := range slices.Concat([]*crm.Record{i.Record}, history, merged) {
		for _, f := range e.Fields {
			text, err := d.display(e.Row(state), f, caller)
			if err != nil {
				return out, err
			}
			add(f, text, age > 0)
		}
	}
	return out, err
}

// isSentToThirdParty reports whether an item is an email that staff sent to someone such as a supplier, and not to the
// person, or is a file of such an email. Like the answer, it is the person's data only where it mentions them.
func (d *Data) isSentToThirdParty(i *Item) bool {
	if email := d.byRef[d.view.attachedTo(i.Row)]; email != nil && i.Entity.Name == "file" {
		i = email
	}
	isRecipient := func(m Match) bool { return m.Field != nil && slices.Contains(addressLists, m.Field.Name) }
	isSent := i.Entity.Name == "activity" && i.Text(field.Direction) == "out"
	return isSent && i.Value(field.ThirdParty).Bool() && !slices.ContainsFunc(i.Matches, isRecipient)
}

// printedDetails returns what an issued document copied from the person's records, as far as the schema has those fields.
func (d *Data) printedDetails(i *Item, s *crm.Schema) (out []disclosure.ExportedField, err error) {
	snapshot, err := derive.StoredSnapshot(i.Entity, i.Record)
	if snapshot == nil {
		return nil, err
	}
	for _, e := range s.Entities {
		if !d.person.has(d.view.link(i.Row, e.Name)) {
			continue
		}
		for _, f := range e.Fields {
			key := e.Name + "." + f.Name
			if text := cmp.Or(snapshot.Texts[key], crm.AddressValue(snapshot.Addresses[key]).String()); text != "" {
				out = append(out, disclosure.ExportedField{Name: key, Label: f.Label, Value: text})
			}
		}
	}
	return out, nil
}

// display returns a value of one of the person's records as text.
func (d *Data) display(r crm.Row, f *crm.Field, caller Viewer) (string, error) {
	v := f.Display(r.Record.Value(f.ID))
	if v.IsNull() || f.Internal {
		return "", nil
	}
	linked, err := d.view.load(d.view.link(r, f.Name))
	if linked.Record == nil {
		return v.String(), err
	}
	if linked.Entity.IsPerson() && !d.person.has(linked.Record.Ref()) {
		return maskedText, nil
	}
	shown, err := caller.FilterRecord(linked.Record.Clone())
	if shown == nil {
		return v.String(), err
	}
	return cmp.Or(linked.Entity.TitleOf(shown), v.String()), err
}

func (d *Data) maskOthers(records []disclosure.ExportedRecord) error {
	var texts []*string
	masker := mention.NewMasker(d.person.Matcher)
	for i := range records {
		texts = append(texts, &records[i].Title)
		for _, list := range [][]disclosure.ExportedField{records[i].Fields, records[i].PreviousValues} {
			for j := range list {
				if list[j].Name == field.Mailbox {
					masker.KeepEmail(list[j].Value)
				}
				if list[j].Name != field.MessageID && list[j].Name != field.References { // they only look like addresses
					texts = append(texts, &list[j].Value)
				}
			}
		}
	}
	for _, text := range texts {
		masker.AddText(*text)
	}
	err := d.person.forEachOther(d.view, func(r crm.Row, ids []mention.Identifier) {
		if r.Entity.IsPerson() {
			masker.AddOthers(ids)
		}
	})
	for _, text := range texts {
		*text = masker.Mask(*text, maskedText)
	}
	return err
}
