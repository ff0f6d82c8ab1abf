package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// CodeCursorExpired means that the change feed cannot continue from a cursor without missing events.
const CodeCursorExpired crm.Code = "cursor_expired"

// CursorNow is the cursor for the end of the change feed.
const CursorNow = "now"

// An Event is one committed change of one record. It has no field values: read the record to get them.
type Event struct {
	ID     string    `json:"id"`                                                                   // the same at every master; also the cursor after this event
	Type   string    `json:"type" enum:"created,updated,deleted,restored,erased,removed,workflow"` // workflow: only in a webhook that a step calls
	Entity string    `json:"entity"`
	Record string    `json:"record"`           // ID of the record
	Rev    crm.Rev   `json:"rev"`              // the events of one edit have the same revision
	At     time.Time `json:"at"`               // when the edit was made, even if its branch was offline
	Actor  string    `json:"actor,omitempty"`  // empty if the caller can no longer read the record
	Fields []string  `json:"fields,omitempty"` // for "updated": the fields that changed
}

// An EventPage is a part of the change feed, in the order of commit.
type EventPage struct {
	Items   []Event `json:"items"`
	Next    string  `json:"next"`     // the cursor for the next request; it can advance even if there are no items
	HasMore bool    `json:"has_more"` // false if the page reaches the end of the feed
}
