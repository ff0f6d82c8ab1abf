package bulk

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// This file has the use cases for jobs of every kind: this package's, and those that package queue runs.

var bulkKinds = []string{api.JobKindImport, api.JobKindMassUpdate}

const (
	defaultPageSize = 50
	// queueCursor starts a cursor of the masters' queue. Any other cursor is the number of the next job.
	queueCursor = "q"
)

// List returns a page of the jobs that the caller may see. Imports and mass updates come first, so that timers and
// deliveries do not push them off the page. For an administrator at a master, the rest of the queue follows.
// An administrator also gets the state of the queue.
func (s Service) List(ctx context.Context, c *app.Call, in queue.ListInput) (out api.QueuedJobList, err error) {
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if err := cmp.Or(err, in.CheckState()); err != nil {
		return out, err
	}
	if out, err = s.listPage(ctx, c, in, restricted); err != nil || restricted {
		return out, err
	}
	status, err := s.QueueStatus(ctx, c, app.None{})
	out.Queue = &status
	return out, err
}

func (s Service) listPage(ctx context.Context, c *app.Call, in queue.ListInput, restricted bool) (out api.QueuedJobList, err error) {
	in.Limit, out.Items = cmp.Or(in.Limit, defaultPageSize), []api.QueuedJob{}
	cursor, inQueue := strings.CutPrefix(in.Cursor, queueCursor)
	if !inQueue {
		if out, err = s.listBulk(ctx, c, in, restricted); err != nil || out.Next != "" {
			return out, err
		}
		cursor = ""
	}
	if restricted || !c.App.Env().Master || slices.Contains(bulkKinds, in.Kind) {
		return out, nil
	}
	room := in.Limit - len(out.Items)
	in.Cursor, in.Limit = cursor, max(room, 1)
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		page, err := queue.List(rd, queue.Filter{ExceptKinds: bulkKinds}, in)
		if len(page.Items) > room {
			out.Next = queueCursor
		} else if out.Items = append(out.Items, page.Items...); page.Next != "" {
			out.Next = queueCursor + page.Next
		}
		return err
	})
	return out, err
}

func (s Service) listBulk(ctx context.Context, c *app.Call, in queue.ListInput, onlyOwn bool) (api.QueuedJobList, error) {
	out := api.QueuedJobList{Items: []api.QueuedJob{}}
	from, err := strconv.Atoi(cmp.Or(in.Cursor, "0"))
	if err != nil || from < 0 {
		return out, app.Invalid("cursor", "%q is not a cursor of this node; start from the first page", app.Truncate(in.Cursor))
	}
	jobs, err := s.Jobs.listed(ctx)
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(jobs))) {
		job := jobs[number]
		visible := !onlyOwn || isOwn(c, job)
		matches := (in.State == "" || in.State == string(job.State)) && (in.Kind == "" || in.Kind == job.Kind)
		if !visible || !matches || from != 0 && number > from {
			continue
		}
		if len(out.Items) == in.Limit {
			out.Next = job.ID
			break
		}
		if out.Items = append(out.Items, job); job.Bulk != nil {
			auditDisclosedRecords(c, job.Bulk.Skipped)
		}
	}
	return out, err
}

func isOwn(c *app.Call, job api.QueuedJob) bool { return job.Bulk != nil && job.Bulk.Actor == c.Actor }

// listed returns the imports and mass updates by number. The state of a job that this master does not hold comes from
// the queue, because its copy may be older or missing.
func (j *Jobs) listed(ctx context.Context) (map[int]api.QueuedJob, error) {
	jobs := map[int]api.QueuedJob{}
	if j.cluster != nil {
		q, err := j.cluster.readQueue(ctx)
		if err != nil {
			return nil, err
		}
		for number, rec := range q.records {
			job := queue.Job{Record: rec}.ToAPI()
			job.ID = strconv.Itoa(number)
			jobs[number] = job
		}
	}
	j.table.mu.Lock()
	defer j.table.mu.Unlock()
	for _, entry := range j.table.entries {
		job, inQueue := jobs[entry.ID]
		if !inQueue || !entry.IsCopy {
			job = j.toQueued(entry)
		}
		job.Bulk = new(cloneJob(&entry.Job))
		jobs[entry.ID] = job
	}
	return jobs, nil
}

// QueueStatus returns the state of the masters' queue, or of a branch's own jobs. It is for administrators.
func (s Service) QueueStatus(ctx context.Context, c *app.Call, in app.None) (api.QueueStatus, error) {
	if c.App.Env().Master {
		return queue.Status(ctx, c, in)
	}
	jobs, err := s.Jobs.listed(ctx)
	n := map[api.QueuedJobState]int{}
	for _, job := range jobs {
		if isQueued(job.Bulk) {
			n[job.State] = min(n[job.State]+1, api.MaxJobsCounted)
		}
	}
	return api.QueueStatus{Node: c.App.Env().Self, Waiting: n[api.QueuedWaiting], Failed: n[api.QueuedFailed]}, err
}

// A Ref identifies a job of any kind.
type Ref struct {
	Job string `path:"id" doc:"ID of the job in the list of jobs"`
}

// Status returns one job as List does, or a crm.CodeNotFound error if the caller's list does not have it.
func (s Service) Status(ctx context.Context, c *app.Call, in Ref) (out api.QueuedJob, err error) {
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if err != nil {
		return out, err
	}
	if number, err := strconv.Atoi(in.Job); err == nil {
		jobs, err := s.Jobs.listed(ctx)
		job, found := jobs[number]
		if !found || restricted && !isOwn(c, job) {
			return out, cmp.Or(err, noSuchJob(in.Job))
		}
		if job.Bulk != nil {
			auditDisclosedRecords(c, job.Bulk.Skipped)
		}
		return job, nil
	}
	id, err := app.ParseID("id", in.Job)
	if err != nil || restricted || !c.App.Env().Master {
		return out, cmp.Or(err, noSuchJob(in.Job))
	}
	err = queue.Read(ctx, c, func(rd *store.Reader) error {
		rec, err := rd.Record(crm.EntityQueuedJob, id)
		if rec == nil || rec.Deleted {
			return cmp.Or(err, noSuchJob(in.Job))
		}
		out, err = queue.ListItem(rd, queue.Job{Record: rec})
		return err
	})
	return out, err
}

// Cancel stops a job, or dismisses a failed one. Its changes remain.
func (s Service) Cancel(ctx context.Context, c *app.Call, in Ref) (none app.None, err error) {
	id, queued, err := s.locate(ctx, c, in)
	switch {
	case err != nil:
		return none, err
	case queued != nil && s.Cancelers[queued.Kind()] != nil:
		return none, s.Cancelers[queued.Kind()](ctx, c, queued.ID)
	case queued != nil:
		return none, queue.Cancel(ctx, c, queued.ID)
	}
	_, err = s.Jobs.Cancel(ctx, id.Job)
	return none, err
}

// RetryInput is the input of Retry.
type RetryInput struct {
	Ref
	TakeOver bool `query:"take_over" doc:"Continue an import or mass update as the caller instead of its own user"`
}

// Retry runs a job now. An import or mass update continues from its checkpoint, and cannot be retried once it is done.
func (s Service) Retry(ctx context.Context, c *app.Call, in RetryInput) (none app.None, err error) {
	id, queued, err := s.locate(ctx, c, in.Ref)
	switch {
	case err != nil:
		return none, err
	case queued != nil && in.TakeOver:
		return none, app.Invalid("take_over", "only an import or mass update whose files are available can be taken over")
	case queued != nil:
		return none, queue.Retry(ctx, c, queued.ID)
	}
	if err := s.checkRetry(ctx, c, id); err != nil {
		return none, err
	}
	retry := s.Jobs.Retry
	if in.TakeOver {
		retry = s.Jobs.TakeOver
	}
	_, err = retry(ctx, id.Job, c.Caller)
	return none, err
}

// checkRetry requires a recent sign-in of an administrator, like authorizeEdits. Anyone else must still be
// permitted to import.
func (s Service) checkRetry(ctx context.Context, c *app.Call, id ID) error {
	if restricted, err := c.App.IsRestricted(ctx, c.Actor); err != nil || !restricted {
		return cmp.Or(err, c.RequireRecentSession(c.App.Now()))
	}
	job, err := s.Jobs.Get(ctx, id.Job, 0)
	if err != nil || job.Mass != nil || job.Undo != nil {
		return err
	}
	return checkImport(ctx, c, job.Spec.Entity)
}

// locate returns a job's record if the masters' queue controls the job and the caller may change it. That includes an
// import that no master holds. Otherwise it returns the number of an import or mass update that the caller may see.
func (s Service) locate(ctx context.Context, c *app.Call, ref Ref) (ID, *queue.Job, error) {
	number, err := strconv.Atoi(ref.Job)
	isBulk, recordID := err == nil, s.Jobs.queueID(number)
	if !isBulk {
		if recordID, err = app.ParseID("id", ref.Job); err != nil {
			return ID{}, nil, err
		}
	}
	var job queue.Job
	restricted, err := c.App.IsRestricted(ctx, c.Actor)
	if err == nil && !restricted && c.App.Env().Master {
		err = queue.Read(ctx, c, func(rd *store.Reader) (err error) {
			job.Record, err = rd.Record(crm.EntityQueuedJob, recordID)
			return err
		})
	}
	switch {
	case err != nil:
		return ID{}, nil, err
	case job.Record != nil && !job.Deleted && (job.Group() != queueGroup || leaseOf(job.Record).Node == 0):
		return ID{}, &job, c.RequireRecentSession(c.App.Now())
	case isBulk && restricted:
		return ID{number}, nil, s.authorize(ctx, c, ID{number})
	case isBulk: // an administrator's command must not wait for this master to copy the job
		return ID{number}, nil, nil
	}
	return ID{}, nil, noSuchJob(ref.Job)
}

func noSuchJob(id string) error {
	const message = "you have no such job; run `tradepost job list` to see your jobs"
	return &crm.Error{Code: crm.CodeNotFound, Item: id, Message: message}
}
