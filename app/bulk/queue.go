package bulk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/app"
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
func (e *jobEntry) isQueued() bool { return e.State != api.JobUploaded && !e.DryRun }

// toQueued returns a job as the queue lists it. The caller must hold table.mu.
func (e *env) toQueued(entry *jobEntry) api.QueuedJob {
	q := api.QueuedJob{ID: e.queueID(entry.ID).String(), Kind: "import", Group: queueGroup.String(), State: api.QueuedDone,
		Time: cmp.Or(entry.RetryAt, entry.UpdatedAt).Truncate(time.Millisecond), Payload: queue.JSON(e.leaseFor(entry)),
		Attempts: slices.Clone(entry.Attempts), Progress: &api.QueuedJobProgress{Done: entry.Counts.Rows()}}
	if entry.Mass != nil {
		q.Kind, q.Progress.Total = "mass_update", entry.Mass.Matched
	}
	for _, step := range entry.Reconciliation {
		q.Progress.Total += step.Read
	}
	switch {
	case entry.State.Unfinished():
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

// A Queue serves the job queue to administrators: the masters' queue at a master, and a branch's own imports and mass
// updates at that branch. Jobs may be nil.
type Queue struct{ Jobs *Jobs }

// local returns the queued jobs of a branch, newest first, and their numbers.
func (q Queue) local() (list []api.QueuedJob, numbers []int) {
	if q.Jobs == nil {
		return nil, nil
	}
	q.Jobs.table.mu.Lock()
	defer q.Jobs.table.mu.Unlock()
	for _, entry := range slices.Backward(q.Jobs.table.entries) {
		if entry.isQueued() {
			list, numbers = append(list, q.Jobs.toQueued(entry)), append(numbers, entry.ID)
		}
	}
	return list, numbers
}

// Status returns the state of the queue.
func (q Queue) Status(ctx context.Context, c *app.Call, in app.None) (api.QueueStatus, error) {
	if c.App.Env().Master {
		return queue.Status(ctx, c, in)
	}
	list, _ := q.local()
	n := map[api.QueuedJobState]int{}
	for _, job := range list {
		n[job.State] = min(n[job.State]+1, api.MaxJobsCounted)
	}
	return api.QueueStatus{Node: c.App.Env().Self, Waiting: n[api.QueuedWaiting], Failed: n[api.QueuedFailed]}, nil
}

// List returns a page of jobs, latest first.
func (q Queue) List(ctx context.Context, c *app.Call, in queue.ListInput) (api.QueuedJobList, error) {
	if c.App.Env().Master {
		return queue.List(ctx, c, in)
	}
	out := api.QueuedJobList{Items: []api.QueuedJob{}}
	from, err := strconv.Atoi(cmp.Or(in.Cursor, "0"))
	if err != nil {
		return out, app.Invalid("cursor", "%q is not a cursor of this node; start from the first page", app.Truncate(in.Cursor))
	}
	list, numbers := q.local()
	for i, job := range list {
		if from != 0 && numbers[i] > from || in.State != "" && in.State != string(job.State) || in.Kind != "" && in.Kind != job.Kind {
			continue
		}
		if len(out.Items) == cmp.Or(in.Limit, 50) {
			out.Next = strconv.Itoa(numbers[i])
			break
		}
		out.Items = append(out.Items, job)
	}
	return out, in.CheckState()
}

// Retry makes a job due now. An import or mass update continues from its checkpoint as its own user, and cannot be
// retried once it is done.
func (q Queue) Retry(ctx context.Context, c *app.Call, in queue.JobID) (app.None, error) {
	id, err := q.number(ctx, c, in.Job)
	if err == nil && id == 0 {
		return queue.Retry(ctx, c, in)
	}
	if err == nil {
		err = c.RequireRecentSession(c.App.Now()) // see Service.authorizeEdits
	}
	if err == nil {
		_, err = q.Jobs.control(ctx, id, command{Verb: verbRetry})
	}
	return app.None{}, err
}

// Cancel cancels a job that is not done.
func (q Queue) Cancel(ctx context.Context, c *app.Call, in queue.JobID) (app.None, error) {
	id, err := q.number(ctx, c, in.Job)
	if err == nil && id == 0 {
		return queue.Cancel(ctx, c, in)
	}
	if err == nil {
		_, err = q.Jobs.Cancel(ctx, id)
	}
	return app.None{}, err
}

// number returns the number of an import or mass update. At a master, it returns 0 for any job that has no holder.
func (q Queue) number(ctx context.Context, c *app.Call, id crm.RecordID) (int, error) {
	if !c.App.Env().Master {
		list, numbers := q.local()
		if i := slices.IndexFunc(list, func(job api.QueuedJob) bool { return job.ID == id.String() }); i >= 0 {
			return numbers[i], nil
		}
		const message = "this branch has no such job; run `tradepost job queue list`, or send the request to a master"
		return 0, &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: message}
	}
	if q.Jobs == nil || q.Jobs.cluster == nil {
		return 0, nil
	}
	rec, err := q.Jobs.cluster.record(ctx, id)
	if rec == nil || rec.Deleted || (queue.Job{Record: rec}).Group() != queueGroup || leaseOf(rec).Node == 0 {
		return 0, err
	}
	return leaseOf(rec).Job, nil
}
