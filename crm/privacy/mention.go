package privacy

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// findMentions searches all records and their history for the person's identifiers.
func (p *Person) findMentions() error {
	indexByRef := map[crm.RecordRef]int{}
	for i, item := range p.Items {
		indexByRef[item.Record.Ref()] = i
	}
	for rec, err := range p.view.All {
		if err != nil {
			return err
		}
		e := p.Schema.EntityByID(rec.Entity)
		if e != nil && e.System {
			if err := p.addCopySource(rec); err != nil {
				return err
			}
			for i := len(indexByRef); i < len(p.Items); i++ {
				indexByRef[p.Items[i].Record.Ref()] = i
			}
		}
		if e == nil || e.System || rec.Erased() {
			continue
		}
		index, isKnown := indexByRef[rec.Ref()]
		if isKnown && p.Items[index].Relation != Document && p.Items[index].Relation != Mention {
			continue
		}
		if e.Name == "suppression" { // an entry is erased as a whole, so a similar address must not match
			if p.hasEmail(fieldText(Item{Entity: e, Record: rec}, "email")) && !isKnown {
				indexByRef[rec.Ref()] = len(p.Items)
				p.add(rec, Related)
			}
			continue
		}
		fields := p.mentioningFields(Item{Entity: e, Record: rec})
		mentioned := len(fields) > 0
		if !mentioned {
			history, err := p.view.History(rec)
			if err != nil {
				return err
			}
			mentioned = slices.ContainsFunc(history, func(previous *crm.Record) bool { return len(p.identifiers.matchingFields(e, previous)) > 0 })
		}
		switch {
		case isKnown:
			p.Items[index].Mentions = fields
		case mentioned:
			indexByRef[rec.Ref()] = len(p.Items)
			p.Items = append(p.Items, Item{Entity: e, Record: rec, Relation: Mention, Mentions: fields})
		}
	}
	return nil
}

// hasEmail reports whether an address is the person's, or one to which a campaign was sent for them.
func (p *Person) hasEmail(address string) bool {
	return address != "" && slices.ContainsFunc(p.Items, func(i Item) bool {
		return (i.Relation == Self || i.Relation == Related && i.Entity.Name == "campaign_member") && crm.FoldCase(fieldText(i, "email")) == crm.FoldCase(address)
	})
}

// copySourceFields lists the system entities that hold copies of other records' values, with the fields
// that store the source record's entity name and ID.
var copySourceFields = map[crm.EntityID][2]crm.FieldID{
	crm.EntityReview: {crm.ReviewEntity, crm.ReviewRecord},
	crm.EntityMerge:  {crm.MergeEntity, crm.MergeInto},
}

// addCopySource adds the record that a review item or merge refers to, if the copied values mention the
// person.
func (p *Person) addCopySource(r *crm.Record) error {
	sourceFields, ok := copySourceFields[r.Entity]
	if !ok || !slices.ContainsFunc(r.Cells, func(c crm.Cell) bool { return !p.identifiers.redact(c.Value).Equal(c.Value) }) {
		return nil
	}
	e, id, err := p.Schema.ParseSubject(r.Value(sourceFields[0]).Str() + ":" + r.Value(sourceFields[1]).Str())
	if err != nil || e.System || p.has(e.Ref(id)) {
		return nil
	}
	rec, err := p.view.Record(e.ID, id)
	if rec != nil && err == nil {
		p.add(rec, Mention)
	}
	return err
}
