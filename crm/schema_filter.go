package crm

import (
	"maps"
	"slices"
)

// Filter returns a schema with the entities and fields for which keep returns true. keep is called with a
// nil Field for the entity itself. The result has no rules, no permissions and no links to dropped
// entities. It must not be used to decide mutations.
func (s *Schema) Filter(keep func(*Entity, *Field) bool) *Schema {
	out := &Schema{Version: s.Version, settings: s.settings, byName: map[string]*Entity{}, byID: map[wideID]*Entity{}}
	for _, e := range s.Entities {
		if keep(e, nil) {
			out.byName[e.Name] = e
		}
	}
	for _, e := range s.Entities {
		if out.byName[e.Name] == nil {
			continue
		}
		filtered := e.filterFields(func(f *Field) bool {
			return keep(e, f) && (f.Target == "" || out.byName[f.Target] != nil)
		})
		if e.Reference != nil {
			filtered = new(*filtered)
			filtered.Reference = e.Reference.filter(s, keep)
		}
		out.Entities, out.byName[e.Name], out.byID[wideID(e.ID)] = append(out.Entities, filtered), filtered, filtered
	}
	return out
}

// filterFields returns e without the fields that keep rejects, and without references to them.
func (e *Entity) filterFields(keep func(*Field) bool) *Entity {
	out := *e
	out.byName, out.byID = maps.Clone(e.byName), maps.Clone(e.byID)
	maps.DeleteFunc(out.byName, func(_ string, f *Field) bool { return !keep(f) })
	maps.DeleteFunc(out.byID, func(_ wideID, f *Field) bool { return !keep(f) })
	if len(out.byID) == len(e.byID) {
		return e
	}
	isDropped := func(name string) bool { return out.byName[name] == nil }
	out.Fields = slices.DeleteFunc(slices.Clone(e.Fields), func(f *Field) bool { return !keep(f) })
	out.Title = slices.DeleteFunc(slices.Clone(e.Title), isDropped)
	out.Indexes = slices.DeleteFunc(slices.Clone(e.Indexes), func(x Index) bool { return slices.ContainsFunc(x.Fields, isDropped) })
	if isDropped(e.Parent) {
		out.Parent, out.Owned = "", false
	}
	if e.Layout != nil {
		out.Layout = new(e.Layout.without(isDropped))
	}
	return &out
}

type publicSchemaCacheKey struct{}

// Public returns the schema without its secret entities.
func (s *Schema) Public() *Schema {
	return s.Compiled(publicSchemaCacheKey{}, func(s *Schema) any {
		out := &Schema{Version: s.Version, Rules: s.Rules, Permissions: s.Permissions, settings: s.settings,
			byName: maps.Clone(s.byName), byID: maps.Clone(s.byID)}
		for _, e := range s.Entities {
			if e.Secret {
				delete(out.byName, e.Name)
				delete(out.byID, wideID(e.ID))
				continue
			}
			out.Entities = append(out.Entities, e)
		}
		return out
	}).(*Schema)
}
