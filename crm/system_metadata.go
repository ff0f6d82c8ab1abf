package crm

// EntityEntity is the definition of an entity.
const EntityEntity EntityID = 1

// EntityField is the definition of a field.
const EntityField EntityID = 2

// Fields of the metadata records.
const (
	MetaNumber     FieldID = 16
	MetaName       FieldID = 17
	MetaDefinition FieldID = 18 // JSON of Entity or Field
	MetaEntity     FieldID = 19 // of a field: its entity's number

	// MetaFormerDefaults has a line for each of the latest changes of a field's default, oldest first: the revision of
	// the change, a space, and the replaced default as a Go string literal.
	MetaFormerDefaults FieldID = 20
)

func entityEntity() *Entity {
	return &Entity{ID: EntityEntity, Name: "entity", Label: "Object", Plural: "Objects",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(MetaNumber, "number", "Number", Integer).with(unique),
			newField(MetaName, "name", "Name", Text).with(unique),
			newField(MetaDefinition, "definition", "Definition", Text).with(required)}}
}

func fieldEntity() *Entity {
	return &Entity{ID: EntityField, Name: "field", Label: "Field", Plural: "Fields",
		Home: HomeShared, Scope: ScopeCompany, System: true, Title: []string{"name"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(MetaNumber, "number", "Number", Integer).with(required),
			newField(MetaName, "name", "Name", Text).with(required),
			newField(MetaDefinition, "definition", "Definition", Text).with(required),
			newField(MetaEntity, "entity", "Object", Integer).with(required).with(indexed),
			newField(MetaFormerDefaults, "former_defaults", "Former defaults", Text).with(func(f *Field) { f.ReadOnly = true })}}
}
