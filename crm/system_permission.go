package crm

import (
	"maps"
	"slices"
)

// Fields of a permission, read by package access. There is one permission per role and entity.
const (
	PermissionRole          FieldID = 16 // role name
	PermissionEntity        FieldID = 17 // entity name; [EveryEntity] covers entities without a permission of their own
	PermissionRead          FieldID = 18 // access level: none, own, team, territory or all; likewise the next five
	PermissionCreate        FieldID = 19
	PermissionEdit          FieldID = 20
	PermissionDelete        FieldID = 21
	PermissionExport        FieldID = 22
	PermissionReveal        FieldID = 23
	PermissionHidden        FieldID = 24 // names of fields hidden from the role
	PermissionReadOnly      FieldID = 25 // names of fields that are read-only for the role
	PermissionVisibleFields FieldID = 26 // names of the only fields visible to the role; empty: all that are not hidden
	PermissionRequireMFA    FieldID = 27 // whether the role requires MFA; setting it on one entity applies to all
	PermissionImport        FieldID = 28 // access level, like PermissionRead
)

// EveryEntity is the entity name of a role's default permission, which covers all entities without a
// permission of their own.
const EveryEntity = "*"

func permissionEntity() *Entity {
	level := func(id FieldID, name, label string) *Field {
		return newField(id, name, label, Choice).with(options("none", "own", "team", "territory", "all"))
	}
	return &Entity{ID: EntityPermission, Name: "permission", Label: "Permission", Plural: "Permissions",
		properties: SystemProperties{AffectsDecisions: true},
		Home:       HomeShared, Scope: ScopeCompany, System: true, Title: []string{"role", "entity"},
		Fields: []*Field{
			newField(PermissionRole, "role", "Role", Text).with(required).with(indexed).with(maxBytes(64)),
			newField(PermissionEntity, "entity", "Object", Text).with(required).with(maxBytes(64)),
			level(PermissionRead, "read", "Read"), level(PermissionCreate, "create", "Create"),
			level(PermissionEdit, "edit", "Edit"), level(PermissionDelete, "delete", "Delete"),
			level(PermissionExport, "export", "Export"), level(PermissionReveal, "reveal", "Reveal"),
			newField(PermissionHidden, "hidden", "Hidden fields", Choices),
			newField(PermissionReadOnly, "fixed", "Read-only fields", Choices),
			newField(PermissionVisibleFields, "only", "Visible fields", Choices),
			newField(PermissionRequireMFA, "require_mfa", "Require 2FA", Bool), level(PermissionImport, "import", "Import")}}
}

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
