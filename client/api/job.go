package api

import (
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A JobState says where a job stands.
type JobState string

// The states of a job.
const (
	JobUploaded JobState = "uploaded" // its file is here, and it was not told what to do
	JobWaiting  JobState = "waiting"  // for the jobs before it
	JobRunning  JobState = "running"  //
	JobPending  JobState = "pending"  // all rows are read, and some await the masters; it continues when the node is online
	JobStopped  JobState = "stopped"  // by a person, or because the node could not go on; Error says why
	JobDone     JobState = "done"     //
	JobUndoing  JobState = "undoing"  // what it did is taken back
	JobUndone   JobState = "undone"   //
)

// Active reports whether a job in that state runs or is queued.
func (s JobState) Active() bool { return s == JobWaiting || s == JobRunning || s == JobUndoing }

// Unfinished reports whether a job in that state will edit records without being asked again.
func (s JobState) Unfinished() bool { return s.Active() || s == JobPending }

// A Job is the import of one file, or a mass update.
type Job struct {
	ID      int           `json:"id"`
	State   JobState      `json:"state" enum:"uploaded,waiting,running,pending,stopped,done,undoing,undone"`
	Actor   string        `json:"actor"` // who has it done
	Created time.Time     `json:"created"`
	Changed time.Time     `json:"changed"`        // when State did
	Millis  int64         `json:"ms"`             // that it has run
	Mass    *MassJob      `json:"mass,omitempty"` // null for an import
	File    JobFile       `json:"file,omitzero"`
	Spec    ImportSpec    `json:"spec,omitzero"`
	DryRun  bool          `json:"dry_run"`
	Found   *FileProfile  `json:"found,omitempty"` // of the file; null until it was read
	Counts  Counts        `json:"counts"`
	Reasons []JobReason   `json:"reasons,omitempty"` // why rows failed or were left out, most frequent first
	First   []RowProblem  `json:"first,omitempty"`   // the first of the rows that failed
	Failed  bool          `json:"failed_rows"`       // whether there is a file of rows that failed
	Error   *JobError     `json:"error,omitempty"`   // why it was stopped
	Undo    *ImportUndone `json:"undo,omitempty"`
	Left    []JobLeft     `json:"left,omitempty"` // the first 100 records or values that an undo or a mass update left unchanged
}

// Took returns how long the job has run.
func (j *Job) Took() time.Duration { return time.Duration(j.Millis) * time.Millisecond }

// A JobFile is what was uploaded.
type JobFile struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// A JobReason is why some rows failed or were left out.
type JobReason struct {
	Rows int      `json:"rows"`
	Code crm.Code `json:"code,omitempty"` // "": left out as asked
	Of   string   `json:"of,omitempty"`   // the column, field or condition
}

// A RowProblem is a row that failed, or lacks a value that cannot be used.
type RowProblem struct {
	Line  int      `json:"line"`
	Code  crm.Code `json:"code"`
	Error string   `json:"error"`
}

// An JobError is a crm.Error as a job keeps it.
type JobError struct {
	Code    crm.Code `json:"code"`
	Item    string   `json:"item,omitempty"`
	Message string   `json:"message"`
}

// Err returns the error, nil if there is none.
func (e *JobError) Err() error {
	if e == nil {
		return nil
	}
	return &crm.Error{Code: e.Code, Op: "job", Item: e.Item, Message: e.Message}
}

// A JobLeft is a record, or one of its fields, that a job left unchanged.
type JobLeft struct {
	ID     string   `json:"id"`
	Entity string   `json:"entity"`
	Title  string   `json:"title,omitempty"`
	Field  string   `json:"field,omitempty"`
	Code   crm.Code `json:"code,omitempty"`
	Why    string   `json:"why"`
}
