package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A DeletedRecord is a record in the recycle bin. Restoring it also restores the records that were deleted
// with it.
type DeletedRecord struct {
	Entity          string     `json:"entity"`
	ID              string     `json:"id"`
	Title           string     `json:"title"`
	DeletedAt       time.Time  `json:"deleted_at"`
	DeletedBy       string     `json:"deleted_by"`
	RestorableUntil time.Time  `json:"restorable_until"`       // it can be restored at least until this time
	DeletedWith     int        `json:"deleted_with,omitempty"` // number of records deleted with it
	MergedInto      string     `json:"merged_into,omitempty"`  // id of the record it was merged into; a restore undoes the merge
	Pending         bool       `json:"pending,omitempty"`      // the masters have not committed the deletion yet
	Node            crm.NodeID `json:"node"`
	Seq             crm.Seq    `json:"seq"`
}

// A DeletedRecordList is a page of the recycle bin, most recently deleted first.
type DeletedRecordList struct {
	Items []DeletedRecord `json:"items"`
	Next  string          `json:"next,omitempty"`
}
