package api

import (
	"encoding/json"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A QueuedJobState is the state of a job of any kind.
type QueuedJobState string

// The states of a queued job.
const (
	QueuedWaiting  QueuedJobState = "waiting" // due at its time, or running
	QueuedDone     QueuedJobState = "done"
	QueuedFailed   QueuedJobState = "failed" // it has no retries left
	QueuedCanceled QueuedJobState = "canceled"
)

// A QueuedJob is an entry in the list of jobs, such as an import or the delivery of one event to one webhook.
type QueuedJob struct {
	ID        string             `json:"id"` // the number of an import or mass update; for a delivery, its webhook-id header
	Kind      string             `json:"kind"`
	Group     string             `json:"group"`                // for a delivery, the ID of the webhook
	GroupName string             `json:"group_name,omitempty"` // in a list, the name of the job's webhook, workflow, report or dashboard
	State     QueuedJobState     `json:"state" enum:"waiting,done,failed,canceled"`
	Time      time.Time          `json:"time"` // when a waiting job is due, or when any other job ended
	Payload   json.RawMessage    `json:"payload"`
	Attempts  []JobAttempt       `json:"attempts,omitempty"` // the last 20, oldest first
	Progress  *QueuedJobProgress `json:"progress,omitempty"`
	Bulk      *Job               `json:"bulk,omitempty"` // the details of an import or mass update, if the node has them

	Activity string `json:"activity,omitempty"` // in a list, the ID of the email or fax that the job sends

	// WaitsFor is the site whose edits must arrive first. Time is then when the job runs without them.
	WaitsFor string `json:"waits_for,omitempty"`
}

// The kinds of job that have a number and a [Job].
const (
	JobKindImport     = "import"
	JobKindMassUpdate = "mass_update"
)

// QueuedJobProgress says how much of a long job is done, in records or rows.
type QueuedJobProgress struct {
	Done  int `json:"done"`
	Total int `json:"total,omitempty"` // 0: unknown
}

// A JobAttempt is one run of a queued job.
type JobAttempt struct {
	At             time.Time  `json:"at"`
	Node           crm.NodeID `json:"node"`
	DurationMillis int64      `json:"duration_ms"`
	Error          string     `json:"error,omitempty"` // empty if it succeeded
}

// A QueuedJobList is a page of jobs.
type QueuedJobList struct {
	Items []QueuedJob  `json:"items"`
	Next  string       `json:"next,omitempty"`
	Queue *QueueStatus `json:"queue,omitempty" doc:"Only in the list of all jobs, for an administrator"`
}

// MaxJobsCounted limits the counts in a QueueStatus.
const MaxJobsCounted = 1000

// A QueueStatus describes the masters' job queue.
type QueueStatus struct {
	Paused  string     `json:"paused,omitempty"` // why no outbound job runs; empty if they do
	Node    crm.NodeID `json:"node,omitempty"`   // the master that runs the jobs; omitted if it is the leader
	Waiting int        `json:"waiting"`          // counted up to 1,000
	Failed  int        `json:"failed"`           // counted up to 1,000

	Retrying   int    `json:"retrying,omitempty"`    // of the waiting jobs, those whose last attempt failed or was postponed
	RetryError string `json:"retry_error,omitempty"` // the kind and the error of the one that is due first
}
