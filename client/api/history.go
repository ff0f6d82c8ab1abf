package api

import (
	"encoding/json"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A HistoryEntry is a change to a record, or an attempted change that awaits review or lost a conflict.
type HistoryEntry struct {
	Kind    string          `json:"kind"` // created, changed, deleted, restored; merged, unmerged; conflict, collision, parked, rejected
	At      time.Time       `json:"at"`   // when the author made the change
	By      string          `json:"by"`
	Node    crm.NodeID      `json:"node,omitempty"` // where the edit was made; with Seq, it identifies the edit
	Seq     crm.Seq         `json:"seq,omitempty"`
	Pending bool            `json:"pending,omitempty"` // the masters have not committed it yet
	Field   string          `json:"field,omitempty"`
	Label   string          `json:"label,omitempty"` // the field's display name
	From    json.RawMessage `json:"from,omitempty"`  // the old value, with titles for links; omitted if no longer known
	To      json.RawMessage `json:"to,omitempty"`    // the new value; for a conflict, the losing value; for a merge, the other record's title
	Status  string          `json:"status,omitempty"`
	Review  string          `json:"review,omitempty"` // id of the review item
}

// A RecordHistory is the part of a record's change history that this node has.
type RecordHistory struct {
	Items []HistoryEntry `json:"items"`           // newest first
	Since *time.Time     `json:"since,omitempty"` // older entries are not kept at this node; nil if the history is complete
}
