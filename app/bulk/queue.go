package bulk

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// queueID returns a job's ID in the queue. The masters share their job numbers, and each branch has its own.
func (e *env) queueID(id int) crm.RecordID {
	if e.cfg.Masters != nil {
		return queueGroup.Derive(fmt.Sprint(id))
	}
	return queueGroup.Derive(fmt.Sprint(id, " at ", e.cfg.App.Env().Self))
}

func (e *env) leaseFor(entry *jobEntry) lease {
	return lease{entry.ID, e.cfg.App.Env().Self, entry.Version.Lease}
}

// isQueued reports whether the job is part of the queue. Uploads and dry runs change no records, and are not.
func isQueued(job *api.Job) bool { return job.State != api.JobUploaded && !job.DryRun }

// toQueued returns a job as the queue lists it. The caller must hold table.mu.
func (e *env) toQueued(entry *jobEntry) api.QueuedJob {
	q := api.QueuedJob{ID: strconv.Itoa(entry.ID), Kind: api.JobKindImport, Group: queueGroup.String(), State: api.QueuedDone,
		Time: cmp.Or(entry.RetryAt, entry.UpdatedAt).Truncate(time.Millisecond), Payload: queue.JSON(e.leaseFor(entry)),
		Attempts: slices.Clone(entry.Attempts), Progress: &api.QueuedJobProgress{Done: entry.Counts.Rows()}}
	if entry.Mass != nil {
		q.Kind, q.Progress.Total = api.JobKindMassUpdate, entry.Mass.Matched
	}
	for _, step := range entry.Reconciliation {
		q.Progress.Total += step.Read
	}
	switch {
	case entry.State.Unfinished() || entry.State == api.JobUploaded:
		q.State = api.QueuedWaiting
	case entry.Error != nil:
		q.State = api.QueuedFailed
	case entry.State == api.JobStopped:
		q.State = api.QueuedCanceled
	}
	return q
}

func appendAttempt(list []api.JobAttempt, a api.JobAttempt) []api.JobAttempt {
	return append(list[max(0, len(list)+1-queue.MaxAttemptsKept):], a)
}
