package schemadiff

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// steps orders the ops so that each prefix of the steps leaves a schema: an entity comes
// after those that it links to, or together with those that link back.
func steps(was *crm.Schema, added []*crm.Entity, changed []crm.Op) (out [][]crm.Op) {
	made := func(name string) bool {
		return was.Entity(name) != nil || !slices.ContainsFunc(added, func(e *crm.Entity) bool { return e.Name == name })
	}
	for len(added) > 0 {
		i := slices.IndexFunc(added, func(e *crm.Entity) bool {
			return !slices.ContainsFunc(e.Fields, func(f *crm.Field) bool { return f.Kind == crm.Link && f.Target != e.Name && !made(f.Target) })
		})
		if i < 0 {
			var ring []crm.Op
			for _, e := range added {
				ring = append(ring, crm.MetadataOps(e)...)
			}
			out, added = append(out, ring), nil
			break
		}
		out, added = append(out, crm.MetadataOps(added[i])), slices.Delete(added, i, i+1)
	}
	for _, op := range changed {
		out = append(out, []crm.Op{op})
	}
	return crm.Pack(out)
}
