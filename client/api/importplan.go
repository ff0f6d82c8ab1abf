package api

// An ImportPlan describes what importing an archive will do.
type ImportPlan struct {
	SourceSystem string           `json:"source_system"`
	Files        []PlannedFile    `json:"files"` // in the order of import, followed by the files that are not imported
	Settings     []PlannedSetting `json:"settings,omitempty"`
	Questions    []ImportQuestion `json:"questions,omitempty"`
	Warnings     []string         `json:"warnings,omitempty"`
	ArchiveID    string           `json:"archive_id,omitempty"` // only for a complete archive that Tradepost exported
}

// A PlannedFile is a file of an archive. A file that has rows for several entities is listed once for each.
type PlannedFile struct {
	Name    string         `json:"name"`
	Entity  string         `json:"entity,omitempty"` // "" if the file is not imported
	Reason  string         `json:"reason,omitempty"` // why the file is not imported
	Rows    int            `json:"rows"`
	Columns []ImportColumn `json:"columns,omitempty"` // the columns that have a value
}

// A PlannedSetting is something that the rows of an archive need, and that does not exist yet.
type PlannedSetting struct {
	Kind    string `json:"kind" enum:"user,pipeline,stage,option,field,entity"`
	Name    string `json:"name"`
	Parent  string `json:"parent,omitempty"`  // a stage's pipeline, an option's ENTITY.FIELD, or a field's entity
	Detail  string `json:"detail,omitempty"`  // a user's email address, a stage's result, or a field's kind
	Refusal string `json:"refusal,omitempty"` // why the caller cannot create it, and what happens to its values
}

// An ImportQuestion asks for something that an archive does not show. ImportSpec.Answers answers it.
type ImportQuestion struct {
	ID      string   `json:"id"`                // the kind, or "KIND:SUBJECT"
	Kind    string   `json:"kind"`              // such as currency, zone, dates, stage_result or entity
	Subject string   `json:"subject,omitempty"` // the file, column or value
	Text    string   `json:"text"`
	Choices []string `json:"choices,omitempty"` // empty if the answer is free text
	Answer  string   `json:"answer,omitempty"`  // the given or proposed answer; the import cannot start without one
}

// A Reconciliation compares the rows that a file has for one entity with what the import stored.
type Reconciliation struct {
	File    string          `json:"file"`
	Entity  string          `json:"entity"`
	Read    int             `json:"read"` // rows in the file; Counts adds up to it once the file is finished
	Counts  JobCounts       `json:"counts"`
	Sums    []AmountSum     `json:"sums,omitempty"`
	NotKept []DroppedColumn `json:"not_kept,omitempty"`
}

// An AmountSum adds up the amounts of one field in one currency, as decimal numbers.
type AmountSum struct {
	Field    string `json:"field"`
	Currency string `json:"currency"`
	Read     string `json:"read"`   // in the file
	Stored   string `json:"stored"` // in the records of its rows
}

// A DroppedColumn is a column with values that an import did not store.
type DroppedColumn struct {
	Header string `json:"header"`
	Rows   int    `json:"rows"` // rows in which it has a value
}

// HeaderLeftOut says in each value what an export lacks. It is a trailer for the complete archive, otherwise a header.
const HeaderLeftOut = "Tradepost-Left-Out"
