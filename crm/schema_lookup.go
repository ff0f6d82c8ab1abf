package crm

import "strings"

// The values of [Field.Lookup], as "entity.field".
const (
	LookupSite      = "site.name"
	LookupTerritory = "territory.code"
	LookupTemplate  = "message_template.name" // not immutable: package derive updates the references
)

// LookupTarget returns the entity and field that a [Field.Lookup] names, or nil unless s has such an indexed text field.
func (s *Schema) LookupTarget(lookup string) (*Entity, *Field) {
	entity, field, _ := strings.Cut(lookup, ".")
	if e := s.Entity(entity); e != nil {
		if f := e.Field(field); f != nil && f.Kind == Text && (f.Unique || f.Indexed) {
			return e, f
		}
	}
	return nil, nil
}
