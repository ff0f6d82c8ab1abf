package schemadiff

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Export returns the spec of everything in s that was added or changed compared with the entities in base.
// Applying it to a cluster that has only those entities produces s. System entities are omitted.
func Export(s *crm.Schema, base []*crm.Entity) Spec {
	out := Spec{Entities: []Entity{}}
	for _, e := range s.Entities {
		if e.System {
			continue
		}
		i := slices.IndexFunc(base, func(b *crm.Entity) bool { return b.Name == e.Name })
		old, known := &crm.Entity{}, i >= 0
		oldMembers := Members{}
		if known {
			old = base[i]
			oldMembers = membersOf(old)
		}
		x := Entity{Name: e.Name, Want: onlyMembers(diffMembers(oldMembers, membersOf(e)), EntityMembers)}
		for _, f := range e.Fields {
			oldMembers := Members{}
			if i := slices.IndexFunc(old.Fields, func(b *crm.Field) bool { return b.Name == f.Name }); i >= 0 {
				oldMembers = membersOf(old.Fields[i])
			}
			if want := onlyMembers(diffMembers(oldMembers, membersOf(f)), FieldMembers); len(want) > 0 {
				x.Fields = append(x.Fields, Field{f.Name, want})
			}
		}
		if !known || len(x.Want) > 0 || len(x.Fields) > 0 {
			out.Entities = append(out.Entities, x)
		}
	}
	return out
}

// EntitySpec returns the spec that creates e from scratch, with all its fields.
func EntitySpec(e *crm.Entity) Entity {
	out := Entity{Name: e.Name, Want: onlyMembers(membersOf(e), EntityMembers)}
	for _, f := range e.Fields {
		out.Fields = append(out.Fields, Field{f.Name, onlyMembers(membersOf(f), FieldMembers)})
	}
	return out
}

// onlyMembers deletes the members of m that are not in names, and returns m.
func onlyMembers(m Members, names []string) Members {
	for name := range m {
		if !slices.Contains(names, name) {
			delete(m, name)
		}
	}
	return m
}
