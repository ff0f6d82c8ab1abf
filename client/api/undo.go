package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An UndoText names the edit that is to be taken back: by its receipt, or the caller's
// last one if it names none.
type UndoText struct {
	Node   crm.NodeID `json:"node,omitempty"`
	Seq    crm.Seq    `json:"seq,omitempty"`
	DryRun bool       `json:"dry_run,omitempty"` // only say what would be done
}

// An Undone says what was taken back.
type Undone struct {
	Node  crm.NodeID  `json:"node"` // of the edit that was taken back
	Seq   crm.Seq     `json:"seq"`
	By    string      `json:"by,omitempty"` // absent, like At, in the replay of a retried request
	At    time.Time   `json:"at,omitzero"`
	Back  []PutBack   `json:"back"`
	Left  []LeftAlone `json:"left"`  // what is not so any more, and stays
	Edits []Written   `json:"edits"` // that have taken it back; none of a dry run
}

// A PutBack is a record that is as it was, and what had to be done for it.
type PutBack struct {
	Entity string       `json:"entity"`
	Record string       `json:"record"`
	Title  string       `json:"title"`
	Ops    []crm.OpText `json:"ops"`
}

// A LeftAlone is a field, or a whole record, that an undo does not touch.
type LeftAlone struct {
	Entity  string     `json:"entity"`
	Record  string     `json:"record"`
	Title   string     `json:"title"`
	Field   string     `json:"field,omitempty"`
	By      string     `json:"by,omitempty"` // who has changed it since
	At      *time.Time `json:"at,omitempty"`
	Message string     `json:"message"`
}
