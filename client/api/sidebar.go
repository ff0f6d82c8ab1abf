package api

// A RecordSidebar holds the attachments and review items that a record's page shows next to its fields.
type RecordSidebar struct {
	Files   []Attachment `json:"files"`    // newest first
	CanEdit bool         `json:"can_edit"` // the caller may edit the record
	Reviews []ReviewItem `json:"reviews"`  // the first page of open items, newest first
}
