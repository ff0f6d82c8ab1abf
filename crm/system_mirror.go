package crm

// EntityMirror has at most one record, the settings of the PostgreSQL mirror. Only masters have it.
const EntityMirror EntityID = 95

// Fields of the mirror.
const (
	MirrorSettings FieldID = 16 // JSON, without the password; empty after a removal
	MirrorPassword FieldID = 17
	MirrorEdits    FieldID = 18 // number of changes by admins; each starts a new copy
	MirrorProgress FieldID = 19 // JSON, for the masters that do not run the mirror
)

func mirrorEntity() *Entity {
	return privateEntity(EntityMirror, "mirror_setting", "Mirror setting", nil,
		newField(MirrorSettings, "settings", "Settings", Text),
		newField(MirrorPassword, "password", "Password", Encrypted).with(maxBytes(4096)),
		newField(MirrorEdits, "edits", "Edits", Integer), newField(MirrorProgress, "progress", "Progress", Text))
}
