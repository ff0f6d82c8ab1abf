package api

import (
	"encoding/json"
	"time"
)

// A MassVerb says what a mass update does to each record.
type MassVerb string

// The verbs of a mass update.
const (
	MassPatch   MassVerb = "patch"
	MassDelete  MassVerb = "delete"
	MassRestore MassVerb = "restore"
	MassUndo    MassVerb = "undo" // reverts an earlier mass update, or the changes of one user
)

// A MassUpdate is one change to many records. An undo has either ID, or By and Since with an optional Until and Entity.
type MassUpdate struct {
	Verb    MassVerb                   `json:"verb" enum:"patch,delete,restore,undo"`
	ID      string                     `json:"id,omitempty"`   // id of the mass_update record to undo
	Name    string                     `json:"name,omitempty"` // shown in the list of mass updates; default: the verb
	Entity  string                     `json:"entity,omitempty"`
	Filter  string                     `json:"filter,omitempty"` // empty: all records, or all deleted ones for a restore
	Records []MassRecord               `json:"records,omitzero"` // limits the update to these; an empty list selects nothing
	Set     map[string]json.RawMessage `json:"set,omitempty"`    // new values by field; null clears a field
	Add     map[string][]string        `json:"add,omitempty"`    // elements to add, by multi-value field
	Remove  map[string][]string        `json:"remove,omitempty"` // elements to remove, by multi-value field

	By    string    `json:"by,omitempty"`   // whose changes to undo: a user's email address or a service account's name
	Since time.Time `json:"since,omitzero"` // undo the changes that were made at this time or later
	Until time.Time `json:"until,omitzero"` // and before this time; default: all so far
}

// A MassRecord is a record that the user has selected.
type MassRecord struct {
	ID   string `json:"id"`
	ETag string `json:"etag,omitempty"` // the record's version when it was selected; default: its current version
}

// A MassPreview says what a mass update would do. It does not evaluate rules or edit permissions.
type MassPreview struct {
	Matched       int             `json:"matched"`  // records to change
	Examples      []SearchHit     `json:"examples"` // the first 5 of them
	SkippedValues int             `json:"kept"`     // for an undo: values that it would skip because they have changed since
	Skipped       []SkippedRecord `json:"skipped"`  // the first 100 skipped values
	// For an undo: the first 100 changes that it would make.
	Reversals []Reversal `json:"reversals,omitempty"`
	// The number of records whose change could not be undone, and the reason for the first.
	Irreversible       int    `json:"irreversible,omitempty"`
	IrreversibleReason string `json:"irreversible_reason,omitempty"`
	// For an administrator's delete of records that all sites share: what uses any of them.
	Dependents []Dependent `json:"dependents,omitempty"`
}

// A Reversal is one change that an undo would make to a record.
type Reversal struct {
	SearchHit
	Action string `json:"action" enum:"change,delete,restore,merge"`
	Field  string `json:"field,omitempty"` // for a change
	From   string `json:"from,omitempty"`  // the current value, as text
	To     string `json:"to,omitempty"`
}

// A MassJob describes the job of a mass update. In the job's Counts, Updated counts the records that were
// changed, deleted, restored or reverted. Skipped counts those that no longer matched when the job reached
// them, and Unchanged those that had nothing to revert.
type MassJob struct {
	MassUpdate    string   `json:"mass_update,omitempty"` // id of the mass_update record, which is needed to undo it; empty if nothing matched
	Verb          MassVerb `json:"verb"`
	Entity        string   `json:"entity"`
	Irreversible  int      `json:"irreversible,omitempty"` // selected records whose change cannot be undone
	Matched       int      `json:"matched"`                // records selected when the job was created
	SkippedValues int      `json:"kept"`                   // for an undo: values that it skipped because they have changed since
}
