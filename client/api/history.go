package api

import (
	"encoding/json"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Step is something that was done to a record, or that somebody wanted to do to it and
// that waits for a person or has lost.
type Step struct {
	Kind    string          `json:"kind"` // created, changed, deleted, restored; merged, parted; conflict, parked, rejected
	At      time.Time       `json:"at"`   // when its author did it
	By      string          `json:"by"`
	Node    crm.NodeID      `json:"node,omitempty"` // where; with Seq it names the edit
	Seq     crm.Seq         `json:"seq,omitempty"`
	Pending bool            `json:"pending,omitempty"` // no master has decided it
	Field   string          `json:"field,omitempty"`
	Label   string          `json:"label,omitempty"` // what people call the field
	From    json.RawMessage `json:"from,omitempty"`  // links with a title; left out if it is not known any more
	To      json.RawMessage `json:"to,omitempty"`    // of a conflict: the value that lost; of a merge: the other record's title
	Status  string          `json:"status,omitempty"`
	Item    string          `json:"item,omitempty"` // of the attention list
}

// A RecordHistory is what this node knows of a record's past.
type RecordHistory struct {
	Items []Step     `json:"items"`           // the newest first
	Since *time.Time `json:"since,omitempty"` // what is older than this is not kept here; nil: all is
}
