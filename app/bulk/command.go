package bulk

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A command changes the state of a job. A master forwards it to the job's holder, after authorizing it.
type command struct {
	Verb  string          `json:"verb"`
	Actor string          `json:"actor,omitempty"`
	Key   *crm.RequestKey `json:"key,omitempty"`
}

const (
	verbRetry  = "retry" // the job keeps its actor unless the command has one
	verbUndo   = "undo"
	verbCancel = "cancel"
	verbRemove = "remove"
	verbPurge  = "purge" // applies to all jobs of the holder
)

// Retry continues a job that is stopped or waiting for a retry, as the job's own user.
func (j *Jobs) Retry(ctx context.Context, id int, c app.Caller) (api.Job, error) {
	return j.control(ctx, id, command{Verb: verbRetry, Key: c.RequestKey()})
}

// TakeOver is like Retry, but the remaining edits are made as the caller.
func (j *Jobs) TakeOver(ctx context.Context, id int, c app.Caller) (api.Job, error) {
	return j.control(ctx, id, command{verbRetry, c.Actor, c.RequestKey()})
}

// Undo queues the undo of an import, or repeats it for the records that it skipped.
// To undo a mass update, start a separate job with [Jobs.StartMass].
func (j *Jobs) Undo(ctx context.Context, id int, c app.Caller) (api.Job, error) {
	return j.control(ctx, id, command{verbUndo, c.Actor, c.RequestKey()})
}

// Cancel stops a job, or dismisses the error of a failed one. Its changes remain until it is undone.
func (j *Jobs) Cancel(ctx context.Context, id int) (api.Job, error) {
	return j.control(ctx, id, command{Verb: verbCancel})
}

// Remove deletes a job that is not running, and its files.
func (j *Jobs) Remove(ctx context.Context, id int) error {
	_, err := j.control(ctx, id, command{Verb: verbRemove})
	return err
}

// control executes a command at the node that holds the job.
func (j *Jobs) control(ctx context.Context, id int, cmd command) (job api.Job, err error) {
	c := j.cluster
	if c == nil {
		return j.execute(ctx, id, cmd)
	}
	rec, err := c.record(ctx, j.queueID(id))
	if err != nil {
		return job, err
	}
	holder := leaseOf(rec).Node
	if holder == 0 && rec != nil && !rec.Deleted && cmd.Verb == verbRemove { // it is not running, whatever the copy says
		if err := c.deleteRecord(ctx, id); err != nil {
			return job, err
		}
		return job, c.discard(ctx, id)
	}
	if holder == 0 || holder == c.self {
		return j.execute(ctx, id, cmd)
	}
	if job, err = c.ask(ctx, holder, request{Job: id, Command: cmd}); err != nil {
		return job, err
	}
	// The caller's next request must not see the state from before the command, which has succeeded either way.
	if _, err := c.catchUp(ctx); err == nil && cmd.Verb == verbRemove {
		return job, c.discard(ctx, id)
	}
	_ = c.refresh(ctx, id)
	return job, nil
}

func (j *Jobs) execute(ctx context.Context, id int, cmd command) (api.Job, error) {
	switch cmd.Verb {
	case verbRemove:
		return api.Job{}, j.removeFinished(ctx, id)
	case verbPurge:
		if _, err := j.cluster.catchUp(ctx); err != nil {
			return api.Job{}, err
		}
		return api.Job{}, j.purgeDirectories(ctx)
	}
	job, err := j.table.update(id, cmd.Key, cmd.apply)
	if _, r := j.table.lookup(id); err == nil && cmd.Verb == verbCancel && r.replicated() {
		job, err = j.Get(ctx, id, app.CommitTimeout) // the state to replicate is the stopped one
	}
	if err != nil {
		return job, err
	}
	return job, j.acknowledge(ctx, id)
}

// acknowledge waits until a change that a caller made to a job would survive the loss of this master.
func (j *Jobs) acknowledge(ctx context.Context, id int) error {
	if err := j.cluster.replicate(ctx, id); err != nil {
		return &crm.Error{Code: crm.CodeTimeout, Item: fmt.Sprint("job ", id), Err: err,
			Message: fmt.Sprintf("the other masters did not confirm the request, but it may still take effect; check with `tradepost job show %d`", id)}
	}
	return nil
}

func (cmd command) apply(entry *jobEntry) error {
	if entry.IsCopy {
		return errLeaseLost
	}
	if entry.Abandoned && cmd.Verb != verbCancel {
		return entry.restoredError()
	}
	switch cmd.Verb {
	case verbRetry:
		if entry.State == api.JobStopped || !entry.RetryAt.IsZero() {
			entry.enqueue(cmp.Or(cmd.Actor, entry.Actor))
		} else if cmd.Actor != "" || !entry.State.Unfinished() {
			return stateError(entry, "only a stopped job can be retried; this one is %s", entry.State)
		}
	case verbUndo:
		if entry.Mass != nil {
			return stateError(entry, "this job is not an import; undo a mass update with `tradepost undo %s`", cmp.Or(entry.Mass.MassUpdate, "ID"))
		}
		if entry.State.Active() || entry.State == api.JobUploaded || entry.DryRun {
			return stateError(entry, "only a finished or stopped import that was not a dry run can be undone; this job is %s", entry.State)
		}
		if entry.Undo == nil || entry.State == api.JobUndone {
			if entry.Skipped != nil && entry.replicated() {
				entry.startGeneration() // earlier segments have titles that a purge would no longer find
			}
			entry.Undo, entry.Skipped, entry.UndoneBlocks = &api.ImportUndoResult{}, nil, 0
		}
		entry.Counts.Pending = 0
		entry.enqueue(cmd.Actor)
	case verbCancel:
		switch {
		case !entry.State.Unfinished() && entry.State != api.JobStopped:
			return stateError(entry, "the job is not running; it is %s", entry.State)
		case entry.cancel != nil:
			entry.cancelRun()
		default:
			entry.markCanceled()
		}
	default:
		return stateError(entry, "the master that holds the job does not support %q; upgrade it", cmd.Verb)
	}
	return nil
}

// enqueue makes the job due now, and restarts its retry schedule.
func (e *jobEntry) enqueue(actor string) {
	e.State, e.Actor, e.Error, e.RetryAt, e.FailedAttempts = api.JobWaiting, actor, nil, time.Time{}, 0
	if e.Undo != nil {
		e.State = api.JobUndoing
	}
}

func (e *jobEntry) markCanceled() { e.State, e.Error, e.RetryAt = api.JobStopped, nil, time.Time{} }

func (j *Jobs) removeFinished(ctx context.Context, id int) error {
	j.table.mu.Lock()
	entry, err := j.table.find(id)
	switch {
	case err != nil:
	case entry.State.Unfinished():
		err = stateError(entry, "the job has not finished; cancel it first")
	case !entry.replicated():
		defer j.table.mu.Unlock()
		return j.table.remove(entry)
	}
	j.table.mu.Unlock()
	if err == nil {
		err = j.cluster.deleteRecord(ctx, id)
	}
	if err != nil {
		return err
	}
	return j.cluster.discard(ctx, id)
}
