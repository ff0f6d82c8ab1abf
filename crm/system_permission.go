package crm

// EntityPermission is a role's permission on an entity.
const EntityPermission EntityID = 11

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
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"role", "entity"},
		properties: SystemProperties{AffectsDecisions: true},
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
