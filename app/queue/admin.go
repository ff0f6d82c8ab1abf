package queue

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/records"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// Status returns the state of the queue. Like the other use cases of this package, it is for administrators at a master.
func Status(ctx context.Context, c *app.Call, _ app.None) (out api.QueueStatus, err error) {
	err = Read(ctx, c, func(rd *store.Reader) error {
		s, err := readState(rd)
		waiting, waitingErr := Find(rd, Filter{State: api.QueuedWaiting, Limit: api.MaxJobsCounted})
		failed, failedErr := Find(rd, Filter{State: api.QueuedFailed, Limit: api.MaxJobsCounted})
		out = api.QueueStatus{Paused: s.paused, Node: s.node, Waiting: len(waiting.Records), Failed: len(failed.Records)}
		for _, r := range waiting.Records {
			if j := (Job{r}).ToAPI(); len(j.Attempts) > 0 && j.Attempts[len(j.Attempts)-1].Error != "" {
				out.Retrying++
				out.RetryError = cmp.Or(out.RetryError, j.Kind+": "+j.Attempts[len(j.Attempts)-1].Error)
			}
		}
		return cmp.Or(err, waitingErr, failedErr)
	})
	return out, err
}

// Pause stops starting outbound jobs. New ones are still queued.
func Pause(ctx context.Context, c *app.Call, _ app.None) (api.QueueStatus, error) {
	return allowTimeline(ctx, c, "job.pause", func(state) crm.Value { return crm.IntegerValue(0) })
}

// Resume lets jobs run again after Pause or a restore.
func Resume(ctx context.Context, c *app.Call, _ app.None) (api.QueueStatus, error) {
	return allowTimeline(ctx, c, "job.resume", func(s state) crm.Value { return s.timeline })
}

func allowTimeline(ctx context.Context, c *app.Call, intent string, timeline func(state) crm.Value) (api.QueueStatus, error) {
	err := Edit(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
		s, err := readState(rd)
		s.set(rd, req, Values{crm.QueueTimeline: timeline(s)})
		return err
	})
	if err != nil {
		return api.QueueStatus{}, err
	}
	return Status(ctx, c, app.None{})
}

// ListInput is the input of List.
type ListInput struct {
	State string `query:"state" doc:"waiting, done, failed or canceled"`
	Kind  string `query:"kind" doc:"Only jobs of this kind, such as import, webhook or report"`
	records.Paging
}

// CheckState returns an error unless State is empty or a state.
func (in ListInput) CheckState() error {
	if !slices.Contains([]api.QueuedJobState{"", api.QueuedWaiting, api.QueuedDone, api.QueuedFailed, api.QueuedCanceled}, api.QueuedJobState(in.State)) {
		return app.Invalid("state", "%q is not waiting, done, failed or canceled", app.Truncate(in.State))
	}
	return nil
}

// List returns a page of the jobs that match both f and in, latest first.
func List(rd *store.Reader, f Filter, in ListInput) (api.QueuedJobList, error) {
	if err := in.CheckState(); err != nil {
		return api.QueuedJobList{}, err
	}
	f.Kind, f.State, f.Limit, f.Cursor, f.LatestFirst = in.Kind, api.QueuedJobState(in.State), in.Limit, in.Cursor, true
	page, err := Find(rd, f)
	out := api.QueuedJobList{Items: []api.QueuedJob{}, Next: page.Next}
	for _, rec := range page.Records {
		item, err := ListItem(rd, Job{rec})
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, item)
	}
	return out, err
}

// ListItem returns a job as [List] does.
func ListItem(rd *store.Reader, j Job) (item api.QueuedJob, err error) {
	item = j.ToAPI()
	activity, activityErr := rd.Record(catalog.Activity, WorkOf(j).Source)
	if activity != nil && !activity.Deleted {
		item.Activity = activity.ID.String()
	}
	item.GroupName, err = groupName(rd, j)
	return item, cmp.Or(err, activityErr)
}

// groupName returns the title of the record that a job belongs to, or "" if there is none.
func groupName(rd *store.Reader, j Job) (string, error) {
	source := WorkOf(j).Source
	for _, e := range rd.Schema().Entities {
		id := j.Group()
		if e.ID == catalog.SavedReport || e.ID == catalog.Dashboard || e.ID == catalog.Campaign || e.ID == crm.EntityModel {
			id = source
		} else if !e.Secret || e.ID == crm.EntityQueuedJob {
			continue
		}
		if rec, err := rd.Record(e.ID, id); err != nil {
			return "", err
		} else if rec != nil {
			return e.TitleOf(rec), nil
		}
	}
	return "", nil
}

// Retry makes a job due now, whatever its state, and restarts its retry schedule. It no longer waits for a branch.
func Retry(ctx context.Context, c *app.Call, id crm.RecordID) error {
	return setState(ctx, c, "job.retry", id, api.QueuedWaiting)
}

// Cancel cancels a waiting or failed job. A running attempt is interrupted within a second, and what it has done stays.
func Cancel(ctx context.Context, c *app.Call, id crm.RecordID) error {
	return setState(ctx, c, "job.cancel", id, api.QueuedCanceled)
}

func setState(ctx context.Context, c *app.Call, intent string, id crm.RecordID, state api.QueuedJobState) error {
	return EditCurrent(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
		rec, err := rd.Record(crm.EntityQueuedJob, id)
		switch {
		case err != nil:
			return err
		case rec == nil || rec.Deleted:
			return &crm.Error{Code: crm.CodeNotFound, Item: id.String(), Message: "no such job; run `tradepost job list`"}
		case state == api.QueuedCanceled && Job{rec}.State() == api.QueuedDone:
			return app.Invalid(id.String(), "the job is done, so it cannot be canceled")
		}
		j, v := Job{rec}, InState(state, c.App.Now())
		if j.isHeld() && state == api.QueuedWaiting {
			h := j.hold()
			h.Skipped = true
			v[crm.JobHold], v[crm.JobHeld] = crm.TextValue(string(JSON(h))), crm.Value{}
		}
		j.Update(rd, req, v)
		return nil
	})
}

// RetryAll retries the jobs that match f at a time outside f's range, and returns their number. After an error, some of
// them may have been retried.
func RetryAll(ctx context.Context, c *app.Call, f Filter, due time.Time) (int, error) {
	return editAll(ctx, c, "job.retry", f, func(rd *store.Reader, req *crm.Request, r *crm.Record) {
		Job{r}.Update(rd, req, InState(api.QueuedWaiting, due))
	})
}

// DeleteGroup deletes all jobs of a group.
func DeleteGroup(ctx context.Context, c *app.Call, group crm.RecordID) error {
	for _, state := range []api.QueuedJobState{api.QueuedWaiting, api.QueuedDone, api.QueuedFailed, api.QueuedCanceled} {
		if _, err := editAll(ctx, c, "job.delete", Filter{Group: group, State: state}, Delete); err != nil {
			return err
		}
	}
	return nil
}

// editAll edits the jobs that match f in batches, and returns their number. An edited job must no longer match.
func editAll(ctx context.Context, c *app.Call, intent string, f Filter, edit func(*store.Reader, *crm.Request, *crm.Record)) (total int, err error) {
	f.Limit = batchSize
	for n := batchSize; n == batchSize && err == nil; total += n {
		err = EditCurrent(ctx, c, intent, func(rd *store.Reader, req *crm.Request) error {
			page, err := Find(rd, f)
			for _, rec := range page.Records {
				edit(rd, req, rec)
			}
			n = len(page.Records)
			return err
		})
	}
	return total, err
}
