package queue

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// scanRetryDelay is the delay after a scan that failed.
	scanRetryDelay = 10 * time.Second
	// progressInterval is the minimum time between two edits that only save progress.
	progressInterval = 2 * time.Second
)

// A Task is a kind of job that is found by a periodic scan, whereas a [Handler] reacts to each change. Each task scans
// in its own goroutine, so a slow scan delays no job.
type Task struct {
	Kind     string
	Interval time.Duration // between scans; 0: every second
	Outbound bool          // its jobs have effects outside the cluster, so they wait while the queue is paused
	Urgent   bool          // long jobs give up their slot for its jobs; see [Attempt.SlotWanted]
	Serial   bool          // there is no scan while one of its jobs is waiting or running
	// NewScanner is called when this master gets the queue, and after an error. A Scanner can therefore assume that all
	// the work that it has returned is queued. It is nil if other jobs queue those of this task.
	NewScanner func() Scanner
	Run        func(context.Context, *Attempt) error // see [Handler]
}

// A Scanner returns the work that is due. It must return none if a job would have nothing to do, so that an idle
// cluster writes nothing.
type Scanner func(context.Context, *app.Call) ([]Work, error)

// Work describes a job of a Task.
type Work struct {
	Key    string       // if set, work with this key is queued only once, even if its job fails or is canceled
	Source crm.RecordID // the record that it is about; the job is named after a report, dashboard, campaign or model; optional
	Since  crm.Rev      // it concerns the changes after this revision; optional
}

type workPayload struct {
	Key    string  `json:"key,omitempty"`
	Source string  `json:"source,omitempty"`
	Since  crm.Rev `json:"since,omitempty"`
}

func (w Work) payload() []byte {
	p := workPayload{Key: w.Key, Since: w.Since}
	if !w.Source.IsZero() {
		p.Source = w.Source.String()
	}
	return JSON(p)
}

// WorkOf returns the Work from which a task's job was queued.
func WorkOf(j Job) Work {
	var p workPayload
	_ = json.Unmarshal(j.Payload(), &p)      // Work.payload encoded it
	source, _ := crm.ParseRecordID(p.Source) // zero if there is none
	return Work{Key: p.Key, Source: source, Since: p.Since}
}

// group returns the group of the task's jobs.
func (t Task) group() crm.RecordID {
	return stateID.Derive("task " + t.Kind)
}

// JobID returns the ID of the job for the Work with a key.
func (t Task) JobID(key string) crm.RecordID { return t.group().Derive(key) }

// Spec describes the job with a key, for a Scanner that queues its jobs itself.
func (t Task) Spec(key string, payload []byte, due time.Time) Spec {
	return Spec{ID: t.JobID(key), Group: t.group(), Kind: t.Kind, Payload: payload, Due: due}
}

// keepScanning queues the task's work until ctx ends.
func (t Task) keepScanning(ctx context.Context, c *app.Call, interval time.Duration) {
	if t.NewScanner == nil {
		return
	}
	scan := t.NewScanner()
	var last time.Time
	for {
		delay := interval
		if now := c.App.Now(); now.Sub(last).Abs() >= t.Interval && c.App.Ready() == nil {
			last = now
			err := findWork(ctx, c, "the scan for "+t.Kind+" jobs", func(ctx context.Context) error { return t.enqueue(ctx, c, scan) })
			if err != nil && ctx.Err() == nil {
				c.App.Env().Logger.Warn("failed to scan for background work; will retry", "kind", t.Kind, "error", err)
				scan, last, delay = t.NewScanner(), time.Time{}, scanRetryDelay
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
	}
}

// busy reports whether a serial task has a job that is waiting or running.
func (t Task) busy(ctx context.Context, c *app.Call) (busy bool, err error) {
	if !t.Serial {
		return false, nil
	}
	err = Read(ctx, c, func(rd *store.Reader) error {
		if n, err := rd.Count(crm.EntityQueuedJob); n == 0 {
			return err
		}
		page, err := Find(rd, Filter{Group: t.group(), State: api.QueuedWaiting, Limit: 1})
		busy = len(page.Records) > 0
		return err
	})
	return busy, err
}

func (t Task) enqueue(ctx context.Context, c *app.Call, scan Scanner) error {
	if busy, err := t.busy(ctx, c); busy || err != nil {
		return err
	}
	work, err := scan(ctx, c)
	if err != nil {
		return err
	}
	for _, w := range work {
		spec := t.Spec(w.Key, w.payload(), c.App.Now())
		if w.Key == "" {
			spec.ID = c.App.NewID()
		}
		build := func(rd *store.Reader, req *crm.Request) error {
			if queued, err := rd.Record(crm.EntityQueuedJob, spec.ID); queued != nil || err != nil {
				return err
			}
			return cmp.Or(spec.Put(rd, req), Activate(rd, req))
		}
		err := Edit(ctx, c, "job.enqueue", build)
		if err != nil { // another task may have activated the queue at the same time
			err = Edit(ctx, c, "job.enqueue", build)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RunBatches calls do for each batch of up to size items, saves the progress, and ends the attempt. A temporary error
// ends it at once. Any other error fails the job, but only after the remaining batches have run.
func RunBatches[T any](ctx context.Context, a *Attempt, items []T, size int, do func([]T) error) error {
	r := Result{Progress: &api.QueuedJobProgress{Total: len(items)}}
	saved := time.Now()
	for batch := range slices.Chunk(items, size) {
		if ctx.Err() != nil || time.Since(saved) >= progressInterval {
			if err := a.Checkpoint(ctx, r); err != nil {
				return err
			}
			saved = time.Now()
		}
		switch err := do(batch); {
		case err == nil:
			r.Progress.Done += len(batch)
		case isTemporary(err):
			r.Err, r.RetryAfter = err, a.Backoff(err)
			return a.End(ctx, r)
		default:
			r.Err = cmp.Or(r.Err, err)
		}
	}
	return a.End(ctx, r)
}
