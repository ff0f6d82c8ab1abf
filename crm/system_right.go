package crm

import (
	"maps"
	"slices"
)

// Fields of a right, read by package access. There is one right for a role and an entity.
const (
	RightRole      FieldID = 16 // name
	RightEntity    FieldID = 17 // name; [EveryEntity] goes for those that the role has no right of its own for
	RightRead      FieldID = 18 // how far: none, own, team, territory or all; so are the next five
	RightCreate    FieldID = 19
	RightEdit      FieldID = 20
	RightDelete    FieldID = 21
	RightExport    FieldID = 22
	RightReveal    FieldID = 23
	RightHidden    FieldID = 24 // names of fields that the role does not see
	RightFixed     FieldID = 25 // names of fields that the role sees and does not enter
	RightOnly      FieldID = 26 // names of the only fields that the role sees; empty: all that are not hidden
	RightTwoProofs FieldID = 27 // whether its people sign in with more than a password; that for one entity goes for all
)

// EveryEntity is the entity of a right that goes for all that the role has no other for.
const EveryEntity = "*"

func rightEntity() *Entity {
	reach := func(id FieldID, name, label string) *Field {
		return field(id, name, label, Choice).with(options("none", "own", "team", "territory", "all"))
	}
	return &Entity{ID: EntityRight, Name: "right", Label: "Right", Plural: "Rights", Home: HomeShared, System: true, Title: []string{"role", "entity"},
		Fields: []*Field{
			field(RightRole, "role", "Role", Text).with(required).with(indexed).with(longest(64)), field(RightEntity, "entity", "Entity", Text).with(required).with(longest(64)),
			reach(RightRead, "read", "Read"), reach(RightCreate, "create", "Create"), reach(RightEdit, "edit", "Edit"), reach(RightDelete, "delete", "Delete"),
			reach(RightExport, "export", "Export"), reach(RightReveal, "reveal", "Reveal"),
			field(RightHidden, "hidden", "Hidden fields", Choices), field(RightFixed, "fixed", "Fixed fields", Choices), field(RightOnly, "only", "Only fields", Choices),
			field(RightTwoProofs, "two_proofs", "Two proofs", Bool)}}
}

// Only returns the schema of those entities and fields that keep wants, which it is asked
// with a nil Field for the entity itself. Links to an entity that is not kept are not kept
// either, nor are rules and rights. Nobody decides under such a schema.
func (s *Schema) Only(keep func(*Entity, *Field) bool) *Schema {
	out := &Schema{Version: s.Version, byName: map[string]*Entity{}, byID: map[EntityID]*Entity{}}
	for _, e := range s.Entities {
		if keep(e, nil) {
			out.byName[e.Name] = e
		}
	}
	for _, e := range s.Entities {
		if out.byName[e.Name] == nil {
			continue
		}
		part := e.only(func(f *Field) bool {
			return keep(e, f) && (f.Target == "" || out.byName[f.Target] != nil)
		})
		out.Entities, out.byName[e.Name], out.byID[e.ID] = append(out.Entities, part), part, part
	}
	return out
}

// only returns e without the fields that keep does not want, and what names them.
func (e *Entity) only(keep func(*Field) bool) *Entity {
	out := *e
	out.byName, out.byID = maps.Clone(e.byName), maps.Clone(e.byID)
	maps.DeleteFunc(out.byName, func(_ string, f *Field) bool { return !keep(f) })
	maps.DeleteFunc(out.byID, func(_ FieldID, f *Field) bool { return !keep(f) })
	if len(out.byID) == len(e.byID) {
		return e
	}
	gone := func(name string) bool { return out.byName[name] == nil }
	out.Fields = slices.DeleteFunc(slices.Clone(e.Fields), func(f *Field) bool { return !keep(f) })
	out.Title = slices.DeleteFunc(slices.Clone(e.Title), gone)
	out.Indexes = slices.DeleteFunc(slices.Clone(e.Indexes), func(x Index) bool { return slices.ContainsFunc(x.Fields, gone) })
	if gone(e.Parent) {
		out.Parent, out.Owned = "", false
	}
	if e.Layout != nil {
		l := LayoutOf(&out)
		out.Layout = &l
	}
	return &out
}
