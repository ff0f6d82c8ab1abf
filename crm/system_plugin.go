package crm

// EntityPlugin stores plug-ins, each with its package as a blob. Every node holds its records, and only a master can
// change them. It is secret, so the record API cannot reach it.
const EntityPlugin EntityID = 98

// Fields of a plug-in.
const (
	PluginName     FieldID = 16
	PluginManifest FieldID = 17 // JSON
	PluginHash     FieldID = 18 // hex SHA-256 of the package
	PluginSize     FieldID = 20 // of the package, in bytes
	PluginEnabled  FieldID = 21
)

func pluginEntity() *Entity {
	return &Entity{ID: EntityPlugin, Name: "plugin", Label: "Plug-in", Plural: "Plug-ins",
		properties: SystemProperties{NoReviewItem: true, AttachedToSchema: true},
		Home:       HomeShared, Scope: ScopeCompany, System: true, Secret: true,
		Title: []string{"name"}, Blob: &BlobFields{Hash: PluginHash, Size: PluginSize}, Fields: []*Field{
			newField(PluginName, "name", "Name", Text).with(unique), newField(PluginManifest, "manifest", "Manifest", Text).with(required),
			newField(PluginHash, "sha256", "SHA-256", Text).with(required),
			newField(PluginSize, "size", "Size", Integer).with(required), newField(PluginEnabled, "enabled", "Enabled", Bool)}}
}
