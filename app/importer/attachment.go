package importer

import "time"

// An attachment is a member of an archive that belongs to a record.
type attachment struct {
	key       string    // its ID in the source system
	member    string    // the name of its content in the archive
	name      string    // the file name to show
	parent    string    // the external_id of its record
	entities  []string  // the entities that the record may have
	createdAt time.Time // zero if unknown
	skip      string    // if not "", why the row is skipped
}

// An attachmentParser returns the attachment in a row. cell returns "" for a column that the file lacks. Columns that it
// never asks for are reported as not kept.
type attachmentParser func(cell func(header string) string) attachment
