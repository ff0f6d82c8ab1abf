package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A JobState is the state of a job.
type JobState string

// The states of a job.
const (
	JobUploaded JobState = "uploaded" // the file is uploaded, but the job has not been started
	JobWaiting  JobState = "waiting"  // queued behind earlier jobs, or until RetryAt
	JobRunning  JobState = "running"  // processing rows
	JobPending  JobState = "pending"  // all rows are read, but the masters have not committed some of them; the job continues when the node is online
	JobStopped  JobState = "stopped"  // canceled by a user, or failed; Error has the reason
	JobDone     JobState = "done"     // finished, possibly with failed rows
	JobUndoing  JobState = "undoing"  // its changes are being reverted
	JobUndone   JobState = "undone"   // its changes were reverted
)

// Active reports whether a job in this state is running or queued.
func (s JobState) Active() bool { return s == JobWaiting || s == JobRunning || s == JobUndoing }

// Unfinished reports whether a job in this state may still edit records without another request.
func (s JobState) Unfinished() bool { return s.Active() || s == JobPending }

// A Job is the import of a file or an archive, or a mass update.
type Job struct {
	ID             int               `json:"id"`
	State          JobState          `json:"state" enum:"uploaded,waiting,running,pending,stopped,done,undoing,undone"`
	Actor          string            `json:"actor"` // the user that the job runs as
	CreatedAt      time.Time         `json:"created_at"`
	UpdatedAt      time.Time         `json:"updated_at"`     // when State last changed
	DurationMillis int64             `json:"duration_ms"`    // total run time
	Mass           *MassJob          `json:"mass,omitempty"` // null for an import
	File           JobFile           `json:"file,omitzero"`
	Spec           ImportSpec        `json:"spec,omitzero"`
	DryRun         bool              `json:"dry_run"`
	Profile        *FileProfile      `json:"profile,omitempty"`        // null until the file has been analyzed
	Plan           *ImportPlan       `json:"plan,omitempty"`           // replaces Profile for an archive
	Reconciliation []Reconciliation  `json:"reconciliation,omitempty"` // in the order of import
	Counts         JobCounts         `json:"counts"`
	Reasons        []JobReason       `json:"reasons,omitempty"`  // why rows failed or were skipped, most frequent first
	Failures       []RowProblem      `json:"failures,omitempty"` // the first failed rows
	HasFailedRows  bool              `json:"failed_rows"`        // whether a file of failed rows exists
	Error          *JobError         `json:"error,omitempty"`    // why the job stopped, or is waiting for a retry
	RetryAt        time.Time         `json:"retry_at,omitzero"`  // when the job runs again after a temporary error
	Undo           *ImportUndoResult `json:"undo,omitempty"`
	Skipped        []SkippedRecord   `json:"skipped,omitempty"` // the first records or values that the job left unchanged
}

// Duration returns how long the job has run.
func (j *Job) Duration() time.Duration { return time.Duration(j.DurationMillis) * time.Millisecond }

// A JobFile describes the uploaded file.
type JobFile struct {
	Name    string `json:"name"`
	Archive bool   `json:"archive,omitempty"` // a ZIP file other than a workbook
	Bytes   int64  `json:"bytes"`
	SHA256  string `json:"sha256"`
}

// A JobReason counts the rows that failed or were skipped for one reason.
type JobReason struct {
	Rows    int      `json:"rows"`
	Code    crm.Code `json:"code,omitempty"`    // "" if the rows were skipped on request
	Subject string   `json:"subject,omitempty"` // the column, field or condition
}

// A RowProblem is a row that failed, or from which an invalid value was dropped.
type RowProblem struct {
	File  string   `json:"file,omitempty"` // within an archive
	Line  int      `json:"line"`
	Code  crm.Code `json:"code"`
	Error string   `json:"error"`
}

// A JobError is a crm.Error as stored with a job.
type JobError struct {
	Code    crm.Code `json:"code"`
	Item    string   `json:"item,omitempty"`
	Message string   `json:"message"`
}

// Err returns the error, or nil if e is nil.
func (e *JobError) Err() error {
	if e == nil {
		return nil
	}
	return &crm.Error{Code: e.Code, Op: "job", Item: e.Item, Message: e.Message}
}

// A SkippedRecord is a record, or one of its fields, that a job left unchanged. An import also lists the edits that it
// replaced, with the code conflict.
type SkippedRecord struct {
	ID     string   `json:"id"`
	Entity string   `json:"entity"`
	Title  string   `json:"title,omitempty"`
	Field  string   `json:"field,omitempty"`
	Code   crm.Code `json:"code,omitempty"`
	Reason string   `json:"reason"`
}
