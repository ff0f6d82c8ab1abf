package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// An UndoRequest identifies the edit to undo by the node and sequence number in the edit's [WriteResult].
// If both are omitted, the caller's last edit is undone.
type UndoRequest struct {
	Node   crm.NodeID `json:"node,omitempty"`
	Seq    crm.Seq    `json:"seq,omitempty"`
	DryRun bool       `json:"dry_run,omitempty"` // report what would be done, and change nothing
}

// An UndoResult says what an undo reverted.
type UndoResult struct {
	Node     crm.NodeID       `json:"node"` // with Seq, identifies the edit that was undone
	Seq      crm.Seq          `json:"seq"`
	By       string           `json:"by,omitempty"` // author of the undone edit; By and At are absent in the response to a retried request
	At       time.Time        `json:"at,omitzero"`
	Reverted []RevertedRecord `json:"reverted"`
	Skipped  []SkippedChange  `json:"skipped"` // values that have changed since and were not reverted
	Edits    []WriteResult    `json:"edits"`   // the edits that performed the undo; empty in a dry run
}

// A RevertedRecord is a record that an undo reverted, with the ops that did so.
type RevertedRecord struct {
	Entity string       `json:"entity"`
	Record string       `json:"record"`
	Title  string       `json:"title"`
	Ops    []crm.OpJSON `json:"ops"`
}

// A SkippedChange is a field, or a whole record, that an undo did not revert.
type SkippedChange struct {
	Entity  string     `json:"entity"`
	Record  string     `json:"record"`
	Title   string     `json:"title"`
	Field   string     `json:"field,omitempty"`
	By      string     `json:"by,omitempty"` // the user who changed it after the edit that was undone
	At      *time.Time `json:"at,omitempty"`
	Message string     `json:"message"`
}
