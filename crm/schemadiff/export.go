package schemadiff

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Export returns the design that makes s of a cluster that has the entities of base:
// what was added to them or changed. The entities of the system are left out.
func Export(s *crm.Schema, base []*crm.Entity) Design {
	out := Design{Entities: []Entity{}}
	for _, e := range s.Entities {
		if e.System {
			continue
		}
		i := slices.IndexFunc(base, func(b *crm.Entity) bool { return b.Name == e.Name })
		old, known := &crm.Entity{}, i >= 0
		was := Members{}
		if known {
			old = base[i]
			was = membersOf(old)
		}
		x := Entity{Name: e.Name, Want: sayable(differ(was, membersOf(e)), EntityMembers)}
		for _, f := range e.Fields {
			was := Members{}
			if i := slices.IndexFunc(old.Fields, func(b *crm.Field) bool { return b.Name == f.Name }); i >= 0 {
				was = membersOf(old.Fields[i])
			}
			if want := sayable(differ(was, membersOf(f)), FieldMembers); len(want) > 0 {
				x.Fields = append(x.Fields, Field{f.Name, want})
			}
		}
		if !known || len(x.Want) > 0 || len(x.Fields) > 0 {
			out.Entities = append(out.Entities, x)
		}
	}
	return out
}

// Of returns the design that makes e anew, with all its fields.
func Of(e *crm.Entity) Entity {
	out := Entity{Name: e.Name, Want: sayable(membersOf(e), EntityMembers)}
	for _, f := range e.Fields {
		out.Fields = append(out.Fields, Field{f.Name, sayable(membersOf(f), FieldMembers)})
	}
	return out
}

// sayable leaves out what no design says.
func sayable(m Members, names []string) Members {
	for name := range m {
		if !slices.Contains(names, name) {
			delete(m, name)
		}
	}
	return m
}
