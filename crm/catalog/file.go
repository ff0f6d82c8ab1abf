package catalog

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// PartSize is how many bytes of a file a part has, but the last one: so many fit a Mutation.
const PartSize = 48 << 10

// The fields of a part.
const (
	PartFile    crm.FieldID = 18
	PartNumber  crm.FieldID = 19
	PartContent crm.FieldID = 20
)

// file is what people attach to a record of any entity. Its checksum is set last, so that one
// without is on its way. Package access has who sees the record see it, and package derive keeps it
// in the record's territory.
func file() *crm.Entity {
	return &crm.Entity{ID: File, Name: "file", Label: "File", Plural: "Files", Home: crm.HomeRoot, Parent: "account", Title: []string{"name"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			text(18, "entity", "Entity", required, fixed, limit(64)),
			text(19, "record", "Record", required, fixed, indexed, limit(36)),
			link(20, "account", "Account", "account"),
			text(21, "name", "Name", required, limit(255)),
			text(22, "type", "Type", limit(255)),
			integer(23, "size", "Size", required, fixed),
			text(24, "sha256", "SHA-256", limit(64)),
			instant(25, "modified_at", "Changed last", fixed),
		}}
}

// filePart is a piece of a file. Its id follows from the file's and its number: see [PartID].
func filePart() *crm.Entity {
	return &crm.Entity{ID: FilePart, Name: "file_part", Label: "Part of a file", Plural: "Parts of files", Home: crm.HomeRoot, Parent: "file", Owned: true, Title: []string{"number"},
		Fields: []*crm.Field{
			externalID(),
			owner(),
			link(PartFile, "file", "File", "file", required, fixed),
			integer(PartNumber, "number", "Number", required, fixed),
			content(PartContent, "content", "Content", required, fixed, limit(PartSize)),
		}}
}

// PartID is the id of a file's part with a number, which counts from 0.
func PartID(file crm.RecordID, number int) crm.RecordID {
	return file.Derive(fmt.Sprintf("part %d", number))
}
