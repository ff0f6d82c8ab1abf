package privacy

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
)

// redactedSnapshot returns the snapshot of an issued document without the person, or Null if it has none. What was copied from
// the person's own records is removed by its source, because their name may have changed since.
func (p *Person) redactedSnapshot(i Item) crm.Value {
	s, err := derive.StoredSnapshot(i.Entity, i.Record)
	if s == nil || err != nil { // an unreadable snapshot cannot be searched, so all of it is removed
		return crm.Value{}
	}
	before := s.Value()
	s.Omit(func(entity, _ string) bool {
		link := i.Entity.Field(entity)
		return link != nil && slices.ContainsFunc(p.Items, func(x Item) bool {
			return x.Relation == Self && x.Entity.Name == entity && x.Record.ID == i.Record.Value(link.ID).Link()
		})
	})
	for key, text := range s.Texts {
		s.Texts[key] = p.identifiers.redactText(text)
	}
	for key, address := range s.Addresses {
		s.Addresses[key] = p.identifiers.redact(crm.AddressValue(address)).Address()
	}
	if !s.Value().Equal(before) {
		s.Content = nil // a checksum could confirm a guess of an erased value
	}
	return s.Value()
}

func isSnapshot(f *crm.Field) bool { return f != nil && f.Internal && f.Name == "snapshot" }

// mentioningFields returns the fields of a record that mention the person.
func (p *Person) mentioningFields(i Item) []*crm.Field {
	fields := slices.DeleteFunc(p.identifiers.matchingFields(i.Entity, i.Record), isSnapshot)
	if f := i.Entity.Field("snapshot"); isSnapshot(f) && !p.redactedSnapshot(i).Equal(i.Record.Value(f.ID)) {
		fields = append(fields, f)
	}
	return fields
}
