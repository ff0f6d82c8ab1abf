package revocation

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A permission overrides the wildcard permission of its role. Adding one can therefore take access away, and deleting
// one can give access.

// LevelFields are the fields of a permission that hold access levels.
var LevelFields = []crm.FieldID{
	crm.PermissionRead, crm.PermissionCreate, crm.PermissionEdit, crm.PermissionDelete,
	crm.PermissionExport, crm.PermissionReveal, crm.PermissionImport,
}

func hasWildcard(s *crm.Schema, role string) bool {
	return slices.ContainsFunc(s.Permissions, func(p *crm.Record) bool {
		return p.Value(crm.PermissionRole).Str() == role && p.Value(crm.PermissionEntity).Str() == crm.EveryEntity
	})
}

func unlimitedPermission() *crm.Record {
	p := &crm.Record{Entity: crm.EntityPermission}
	for _, f := range LevelFields {
		p.SetCell(crm.Cell{Field: f, Value: crm.ChoiceValue("all")})
	}
	return p
}

// Inherited returns the values of a permission for e that gives the same access as the wildcard does.
func Inherited(wildcard *crm.Record, e *crm.Entity) []crm.Input {
	cells := []crm.Input{
		{Field: crm.PermissionRole, Value: wildcard.Value(crm.PermissionRole)},
		{Field: crm.PermissionEntity, Value: crm.TextValue(e.Name)},
	}
	for _, f := range LevelFields {
		level, writes := wildcard.Value(f), f == crm.PermissionCreate || f == crm.PermissionEdit || f == crm.PermissionDelete
		if level.IsNull() || writes && e.IsSettings() {
			level = crm.ChoiceValue("none")
		}
		cells = append(cells, crm.Input{Field: f, Value: level})
	}
	return cells
}

// Restricts reports whether deleting the permission p would give its role access through the wildcard.
func Restricts(p, wildcard *crm.Record) bool {
	isSet := func(f crm.FieldID) bool { return !p.Value(f).IsNull() }
	isBelow := func(a, b *crm.Record) bool {
		return slices.ContainsFunc(LevelFields, func(f crm.FieldID) bool { return isLower(b.Value(f), a.Value(f)) })
	}
	return isSet(crm.PermissionHidden) || isSet(crm.PermissionVisibleFields) || isBelow(p, wildcard) ||
		isSet(crm.PermissionReadOnly) && isLower(wildcard.Value(crm.PermissionEdit), crm.Value{}) ||
		!isBelow(wildcard, unlimitedPermission()) // on its own, that wildcard is full access
}
