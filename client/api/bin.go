package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Deleted is a record in the recycle bin. What was deleted with it comes back with it.
type Deleted struct {
	Entity     string     `json:"entity"`
	ID         string     `json:"id"`
	Title      string     `json:"title"`
	DeletedAt  time.Time  `json:"deleted_at"`
	DeletedBy  string     `json:"deleted_by"`
	Until      time.Time  `json:"until"`                 // a restore is possible until then at least
	With       int        `json:"with,omitempty"`        // records that were deleted with it
	MergedInto string     `json:"merged_into,omitempty"` // id of the record that stands for it; a restore parts them
	Pending    bool       `json:"pending,omitempty"`     // no master has decided the deletion
	Node       crm.NodeID `json:"node"`
	Seq        crm.Seq    `json:"seq"`
}

// A Bin is a page of the recycle bin, what was deleted last first.
type Bin struct {
	Items []Deleted `json:"items"`
	Next  string    `json:"next,omitempty"`
}
