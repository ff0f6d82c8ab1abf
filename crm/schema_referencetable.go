package crm

import "strings"

// A Reference makes an entity a reference table: other records find its rows by value instead of by a link.
type Reference struct {
	Key   string `json:"key"` // the unique text field that identifies a row
	Joins []Join `json:"joins,omitempty"`
}

// A Join relates each record of an entity to the row of a reference table whose key equals one of its values.
type Join struct {
	Entity string `json:"entity"`
	Field  string `json:"field"` // a field or an address part, such as billing_address.postal_code
	Name   string `json:"name"`  // stands for the row in a path, like the name of a link field
}

// filter returns r without the joins whose entity or field keep rejects; see [Schema.Filter].
func (r *Reference) filter(s *Schema, keep func(*Entity, *Field) bool) *Reference {
	out := &Reference{Key: r.Key}
	for _, j := range r.Joins {
		field, _, _ := strings.Cut(j.Field, ".")
		if e := s.Entity(j.Entity); e != nil && keep(e, nil) && keep(e, e.Field(field)) {
			out.Joins = append(out.Joins, j)
		}
	}
	return out
}
