package api

import (
	"encoding/json"
	"time"
)

// OfflineWork summarizes the edits that a user made at a branch before it learned that the user had lost access.
type OfflineWork struct {
	User          string        `json:"user"` // email address, or the actor of a service account
	Name          string        `json:"name"`
	Site          string        `json:"site"`
	DeactivatedAt *time.Time    `json:"deactivated_at,omitempty" doc:"Absent if the user lost access in another way"`
	Changes       int           `json:"changes" doc:"Number of the user's edits"`
	ByOthers      int           `json:"by_others" doc:"Number of other users' edits that depend on them"`
	Records       []HeldRecords `json:"records" doc:"The records that all these edits affect, numbered documents first"`
}

// HeldRecords counts the records of one entity that held edits change.
type HeldRecords struct {
	Entity    string         `json:"entity"`
	Count     int            `json:"count"`
	Deleted   int            `json:"deleted,omitempty" doc:"How many of them the edits delete or merge"`
	Documents []HeldDocument `json:"documents,omitempty" doc:"The first 100, if the entity has a total or an amount"`
}

// A HeldDocument describes a record, such as an invoice, a payment or an opportunity, as held edits would leave it.
type HeldDocument struct {
	Record  string                     `json:"record"`
	Title   string                     `json:"title"`
	Account string                     `json:"account,omitempty" doc:"The customer's name"`
	Fields  map[string]json.RawMessage `json:"fields" doc:"The status or stage, and the total or amount"`
}
