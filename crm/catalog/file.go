package catalog

import "github.com/tradepost-crm/tradepost/crm"

// file is an attachment to a record of any entity. It gets its checksum when a node has received all
// its content. Package access makes it visible to users who can see the record, and package derive
// keeps it in the record's territory.
func file() *crm.Entity {
	return &crm.Entity{ID: File, Name: "file", Label: "File", Plural: "Files",
		Home: crm.HomeRoot, Scope: crm.ScopeTerritory, Parent: "account",
		Title: []string{"name"},
		Blob:  &crm.BlobFields{Hash: 24, Size: 23, OnDemand: true},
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
			yesNo(28, "missing", "Content missing", indexed),      // the masters lack it, and expect no upload
		}}
}
