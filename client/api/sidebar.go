package api

// A RecordSidebar holds the attachments and review items that a record's page shows next to its fields.
type RecordSidebar struct {
	Files   []Attachment `json:"files"`   // newest first
	Reviews []ReviewItem `json:"reviews"` // the first page of open items, newest first
}
