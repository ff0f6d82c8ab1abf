package api

// A Duplicate is a pair of records that may be duplicates, or one existing record that an unsaved record
// may duplicate.
type Duplicate struct {
	Records []SearchHit `json:"records"` // oldest first; for an unsaved record, only the existing one
	Score   int         `json:"score"`   // strength of the match: 60 is a possible match, and 100 is unlikely to be a coincidence
	Certain bool        `json:"certain"` // the name and an email address, phone number or registration number match, and nothing differs
	Reasons []string    `json:"reasons"` // such as "same email"
}

// A DuplicateList holds possible duplicates, most likely first.
type DuplicateList struct {
	Items []Duplicate `json:"items"`
	Count int         `json:"count"` // total number of pairs, including those beyond the limit
}

// A MergeRequest merges a record into another. Restoring the record undoes the merge.
type MergeRequest struct {
	Into string   `json:"into" format:"uuid" doc:"The surviving record"`
	Take []string `json:"take,omitempty" doc:"Fields to copy from the merged record. Fields that are empty in the surviving record are always copied."`

	ETag     string `json:"etag,omitempty" doc:"Version of the merged record that the user compared. The merge is refused if it has been edited since."`
	IntoETag string `json:"into_etag,omitempty" doc:"Like etag, for the surviving record"`
}

// A DismissDuplicateRequest marks two similar records as not duplicates.
type DismissDuplicateRequest struct {
	From string `json:"from" format:"uuid" doc:"The similar record"`
}
