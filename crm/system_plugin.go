package crm

// The entities that store plug-ins. Every node holds their records, and only a master can change them. They are secret,
// so the record API cannot reach them.
const (
	EntityPlugin     EntityID = 98
	EntityPluginPart EntityID = 99 // a chunk of a package
)

// StoresPlugins reports whether the entity is EntityPlugin or EntityPluginPart.
func (id EntityID) StoresPlugins() bool { return id == EntityPlugin || id == EntityPluginPart }

// Fields of a plug-in.
const (
	PluginName     FieldID = 16
	PluginManifest FieldID = 17 // JSON
	PluginHash     FieldID = 18 // hex SHA-256 of the package
	PluginUpload   FieldID = 19 // the ID from which the IDs of the package's parts are derived
	PluginParts    FieldID = 20 // number of parts
	PluginEnabled  FieldID = 21
)

// PluginPartContent is the only field of a part.
const PluginPartContent FieldID = 16

// PluginPartSize is the size in bytes of every part of a package except the last. One part fits in a mutation.
const PluginPartSize = 48 << 10

func pluginEntity() *Entity {
	return &Entity{ID: EntityPlugin, Name: "plugin", Label: "Plug-in", Plural: "Plug-ins", Home: HomeShared, Scope: ScopeCompany, System: true, Secret: true,
		Title: []string{"name"}, Fields: []*Field{
			field(PluginName, "name", "Name", Text).with(unique), field(PluginManifest, "manifest", "Manifest", Text).with(required),
			field(PluginHash, "sha256", "SHA-256", Text).with(required), field(PluginUpload, "upload", "Upload", Text).with(required),
			field(PluginParts, "parts", "Parts", Integer).with(required), field(PluginEnabled, "enabled", "Enabled", Bool)}}
}

func pluginPartEntity() *Entity {
	return &Entity{ID: EntityPluginPart, Name: "plugin_part", Label: "Plug-in part", Plural: "Plug-in parts", Home: HomeShared, Scope: ScopeCompany, System: true, Secret: true,
		Title: []string{"created_at"}, Fields: []*Field{field(PluginPartContent, "content", "Content", File).with(maxBytes(PluginPartSize))}}
}
