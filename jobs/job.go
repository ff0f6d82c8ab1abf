package jobs

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/datafile"
)

// A State says where a job stands.
type State string

// The states of a job.
const (
	Uploaded State = "uploaded" // its file is here, and it was not told what to do
	Waiting  State = "waiting"  // for the jobs before it
	Running  State = "running"  //
	Pending  State = "pending"  // all rows are read, and some await the masters; it continues when the node is online
	Stopped  State = "stopped"  // by a person, or because the node could not go on; Error says why
	Done     State = "done"     //
	Undoing  State = "undoing"  // what it did is taken back
	Undone   State = "undone"   //
)

// Active reports whether a job in that state runs or is queued.
func (s State) Active() bool { return s == Waiting || s == Running || s == Undoing }

// Unfinished reports whether a job in that state will edit records without being asked again.
func (s State) Unfinished() bool { return s.Active() || s == Pending }

// A Job is the import of one file.
type Job struct {
	ID      int               `json:"id"`
	State   State             `json:"state"`
	Actor   string            `json:"actor"` // who has it done
	Created time.Time         `json:"created"`
	Changed time.Time         `json:"changed"` // when State did
	Millis  int64             `json:"ms"`      // that it has run
	File    File              `json:"file"`
	Spec    datafile.Spec     `json:"spec"`
	DryRun  bool              `json:"dry_run"`
	Found   *datafile.Finding `json:"found,omitempty"` // of the file; null until it was read
	Counts  datafile.Counts   `json:"counts"`
	Reasons []Reason          `json:"reasons,omitempty"` // why rows failed or were left out, most frequent first
	First   []Problem         `json:"first,omitempty"`   // the first of the rows that failed
	Failed  bool              `json:"failed_rows"`       // whether there is a file of rows that failed
	Error   *Error            `json:"error,omitempty"`   // why it was stopped
	Undo    *datafile.Undone  `json:"undo,omitempty"`
	Left    []Left            `json:"left,omitempty"` // the first of the records that the undo has left
}

// Took returns how long the job has run.
func (j *Job) Took() time.Duration { return time.Duration(j.Millis) * time.Millisecond }

// A File is what was uploaded.
type File struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// A Reason is why some rows failed or were left out.
type Reason struct {
	Rows int      `json:"rows"`
	Code crm.Code `json:"code,omitempty"` // "": left out as asked
	Of   string   `json:"of,omitempty"`   // the column, field or condition
}

// A Problem is a row that failed, or lacks a value that cannot be used.
type Problem struct {
	Line  int      `json:"line"`
	Code  crm.Code `json:"code"`
	Error string   `json:"error"`
}

// An Error is a crm.Error as a job keeps it.
type Error struct {
	Code    crm.Code `json:"code"`
	Item    string   `json:"item,omitempty"`
	Message string   `json:"message"`
}

// Err returns the error, nil if there is none.
func (e *Error) Err() error {
	if e == nil {
		return nil
	}
	return &crm.Error{Code: e.Code, Op: "import", Item: e.Item, Message: e.Message}
}

func errorOf(err error) *Error {
	out := &Error{Code: crm.CodeOf(err), Message: err.Error()}
	if e, ok := asError(err); ok {
		out.Item, out.Message = e.Item, e.Message
	}
	return out
}

// A Left is a record that an undo has left as it is.
type Left struct {
	Entity string `json:"entity"`
	ID     string `json:"id"`
	Title  string `json:"title,omitempty"`
	Why    string `json:"why"`
}

// Bounds of what a job says of single rows and records, and of reasons.
const (
	maxFirst   = 10
	maxLeft    = 100
	maxReasons = 50 // the rest is counted together
)

// count adds what became of some rows.
func (j *Job) count(f datafile.Fates) {
	j.Counts.Add(f.Counts)
	for _, p := range f.Problems {
		j.reason(p.Code, p.Of)
		if p.Code != "" && len(j.First) < maxFirst {
			j.First = append(j.First, Problem{p.Line, p.Code, p.Message})
		}
	}
	slices.SortStableFunc(j.Reasons, func(a, b Reason) int { return b.Rows - a.Rows })
}

func (j *Job) reason(code crm.Code, of string) {
	find := func(of string) int {
		return slices.IndexFunc(j.Reasons, func(r Reason) bool { return r.Code == code && r.Of == of })
	}
	i := find(of)
	if i < 0 && len(j.Reasons) >= maxReasons {
		of = "other"
		i = find(of)
	}
	if i < 0 {
		i, j.Reasons = len(j.Reasons), append(j.Reasons, Reason{Code: code, Of: of})
	}
	j.Reasons[i].Rows++
}

// clone returns a copy that shares nothing that changes.
func (j *Job) clone() Job {
	c := *j
	c.Reasons, c.First, c.Left = slices.Clone(j.Reasons), slices.Clone(j.First), slices.Clone(j.Left)
	if j.Undo != nil {
		undone := *j.Undo
		c.Undo = &undone
	}
	return c
}
