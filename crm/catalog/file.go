package catalog

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// PartSize is the size in bytes of every file part except the last. One part fits in a mutation.
const PartSize = 48 << 10

// Field IDs of a file part.
const (
	PartFile    crm.FieldID = 18
	PartNumber  crm.FieldID = 19
	PartContent crm.FieldID = 20
)

// file is an attachment to a record of any entity. Its checksum is set last, so a file without one is
// still uploading. Package access makes it visible to users who can see the record, and package derive
// keeps it in the record's territory.
func file() *crm.Entity {
	return &crm.Entity{ID: File, Name: "file", Label: "File", Plural: "Files", Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account", Title: []string{"name"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "entity", "Object", required, immutable, maxBytes(64)),
			text(19, "record", "Record", required, immutable, indexed, maxBytes(36)),
			link(20, "account", "Account", "account"),
			text(21, "name", "Name", required, maxBytes(255)),
			text(22, "type", "Type", maxBytes(255)),
			integer(23, "size", "Size", required, immutable),
			text(24, "sha256", "SHA-256", maxBytes(64)),
			instant(25, "modified_at", "Last modified", immutable),
			text(26, "source", "Source", immutable, maxBytes(64)), // the entity of the record that the file was generated from
		}}
}

// filePart is one chunk of a file. See [PartID] for its ID.
func filePart() *crm.Entity {
	return &crm.Entity{ID: FilePart, Name: "file_part", Label: "File part", Plural: "File parts", Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "file", Owned: true, Title: []string{"number"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(PartFile, "file", "File", "file", required, immutable),
			integer(PartNumber, "number", "Number", required, immutable),
			fileContent(PartContent, "content", "Content", required, immutable, maxBytes(PartSize)),
		}}
}

// PartID returns the ID of the file part with the given zero-based number.
func PartID(file crm.RecordID, number int) crm.RecordID {
	return file.Derive(fmt.Sprintf("part %d", number))
}
