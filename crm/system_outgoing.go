package crm

// EntityEmailOriginal holds the full text of a queued email whose activity hides some of its values. See
// docs/internals/design/0069-outgoing-email.md.
const EntityEmailOriginal EntityID = 150

// Fields of an email's original.
const (
	OriginalActivity FieldID = 16 // ID of the activity
	OriginalDigest   FieldID = 17 // of the activity's content when it was queued
	OriginalContent  FieldID = 18 // JSON
)

func emailOriginalEntity() *Entity {
	content := newField(OriginalContent, "content", "Content", Text)
	content.Max = MaxLongText
	return privateEntity(EntityEmailOriginal, "email_original", "Email original", nil,
		newField(OriginalActivity, "activity", "Activity", Text),
		newField(OriginalDigest, "digest", "Digest", Text),
		content)
}
