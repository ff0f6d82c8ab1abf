package schemadiff

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// orderSteps orders the ops so that the schema is valid after every step. An entity is created after the
// entities it links to, or in the same step if the links form a cycle.
func orderSteps(oldSchema *crm.Schema, added []*crm.Entity, changed []crm.Op) (out [][]crm.Op) {
	exists := func(name string) bool {
		return oldSchema.Entity(name) != nil || !slices.ContainsFunc(added, func(e *crm.Entity) bool { return e.Name == name })
	}
	for len(added) > 0 {
		i := slices.IndexFunc(added, func(e *crm.Entity) bool {
			return !slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Kind == crm.Link && f.Target != e.Name && !exists(f.Target) })
		})
		if i < 0 {
			var cycleOps []crm.Op
			for _, e := range added {
				cycleOps = append(cycleOps, crm.MetadataOps(e)...)
			}
			out, added = append(out, cycleOps), nil
			break
		}
		out, added = append(out, crm.MetadataOps(added[i])), slices.Delete(added, i, i+1)
	}
	for _, op := range changed {
		out = append(out, []crm.Op{op})
	}
	return crm.PackEdits(out)
}
