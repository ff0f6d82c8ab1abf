package queue

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// pollInterval is how often a master checks for due jobs and for a change of the node that runs them.
	pollInterval = time.Second
	// maxRunningPerGroup limits each group separately, so that a receiver that hangs delays only its own jobs.
	maxRunningPerGroup = 16
	// Retention is how long a job is kept after it ended.
	Retention = 14 * 24 * time.Hour
	// pruneInterval is how long the leader waits after it has found no job to delete.
	pruneInterval = time.Minute
	// batchSize is the number of jobs that one query returns, or that one edit deletes, retries or cancels.
	batchSize = 200
)

// A Handler creates and runs one kind of job. While it has groups, it is called after each change. Its jobs wait while
// the queue is paused. It must be safe for concurrent use.
type Handler interface {
	// Groups returns the groups whose jobs may run now.
	Groups(rd *store.Reader) ([]crm.RecordID, error)
	// Enqueue adds the next new jobs of a group to req, if there are any.
	Enqueue(rd *store.Reader, req *crm.Request, group crm.RecordID, now time.Time) error
	// Run makes one attempt, and must either end it with [Attempt.End] or return an error. An error fails the job, but
	// a temporary one is first retried with backoff. Run must return when ctx ends, which it also does when the job is
	// canceled or the queue moves to another master. The job may have run before without a recorded result.
	Run(ctx context.Context, a *Attempt) error
}

// Masters describes the Raft cluster.
type Masters interface {
	Leading() bool
	LocalHealth(context.Context) (api.AutopilotState, error)
	Outboxes(crm.NodeID, crm.TerritoryID) ([]syncserver.Outbox, error)
}

// A Runner runs the jobs while the queue is assigned to this master. At the leader it also makes that assignment.
type Runner struct {
	// MaxRunning limits the jobs that run at once, in all groups together. 0 means no limit. Set it before Run.
	MaxRunning int
	// PollInterval is the time between checks for new and due jobs. 0 means one second. Set it before Run.
	PollInterval time.Duration

	active     atomic.Int64 // number of running jobs
	slotWanted atomic.Bool  // the last poll found no slot for an urgent job
	app        *app.App
	masters    Masters
	handlers   []Handler
	tasks      []Task
	services   []Service
	attempts   *prometheus.CounterVec

	// Owned by the goroutine that calls Run:
	running     map[crm.RecordID]map[crm.RecordID]context.CancelFunc // by group and job
	upcoming    map[crm.RecordID][]*crm.Record                       // due jobs that the last query of a group found and that have not started
	pruned      time.Time                                            // when there was last no job to delete
	assignment  context.Context                                      // ends when this master loses the queue; nil while it does not have it
	held        heldJobs
	unassign    context.CancelFunc
	changes     <-chan crm.Change // nil without a subscription
	unsubscribe context.CancelFunc
	workers     sync.WaitGroup
	ended       chan Job
	stopping    <-chan struct{} // closed when nothing receives from ended anymore
}

// NewRunner returns a Runner for a master.
func NewRunner(a *app.App, masters Masters, handlers ...Handler) *Runner {
	return &Runner{
		app:      a,
		masters:  masters,
		handlers: handlers,
		running:  map[crm.RecordID]map[crm.RecordID]context.CancelFunc{},
		ended:    make(chan Job, batchSize),
		upcoming: map[crm.RecordID][]*crm.Record{},
		attempts: meter.Counters("job_queue_attempts_total",
			"Attempts of queued jobs that this node has recorded, by the job's kind and resulting state.",
			"kind", "result"),
	}
}

// AddTasks adds periodic tasks. Call it before Run.
func (r *Runner) AddTasks(tasks ...Task) {
	r.tasks = append(r.tasks, tasks...)
	for _, t := range tasks {
		attempts := r.attempts.MustCurryWith(prometheus.Labels{"kind": t.Kind})
		meter.InitSeries(attempts, string(api.QueuedDone), string(api.QueuedWaiting), string(api.QueuedFailed))
	}
}

// A Service is continuous work that must run at one master, such as holding a connection. It runs while this master has
// the queue, even if the queue is paused, and must return when ctx ends. During a failover, two masters can briefly run it.
type Service func(context.Context, *app.App)

// AddService adds a service. Call it before Run.
func (r *Runner) AddService(s Service) { r.services = append(r.services, s) }

func (r *Runner) call() *app.Call {
	return &app.Call{App: r.app, Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: app.Local}
}

// Run runs jobs until ctx ends, waits for the running ones to stop, and returns nil. A step that fails is logged and
// retried.
func (r *Runner) Run(ctx context.Context) error {
	r.stopping = ctx.Done()
	defer r.workers.Wait()
	r.PollInterval = cmp.Or(r.PollInterval, pollInterval)
	tick := time.NewTicker(r.PollInterval)
	defer tick.Stop()
	for {
		polling := false
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			polling = true
		case _, open := <-r.changes:
			if !open {
				r.setSubscribed(ctx, false)
			}
		case j := <-r.ended:
			r.release(j)
		}
		for range len(r.changes) {
			<-r.changes
		}
		for range len(r.ended) {
			r.release(<-r.ended)
		}
		r.logFailure(ctx, concurrency.CatchPanic(r.app.Env().Logger, func() error { return r.step(ctx, polling) }))
	}
}

func (r *Runner) release(j Job) {
	r.active.Add(-1)
	r.held.add(j)
	running := r.running[j.Group()]
	if delete(running, j.ID); len(running) == 0 {
		delete(r.running, j.Group())
	}
}

func (r *Runner) setSubscribed(ctx context.Context, subscribed bool) {
	switch {
	case subscribed && r.changes == nil:
		ctx, r.unsubscribe = context.WithCancel(ctx)
		r.changes = r.app.Subscribe(ctx)
	case !subscribed && r.changes != nil:
		r.unsubscribe()
		r.changes = nil
	}
}

// setAssigned starts the scans and services when this master gets the queue, and stops them and the attempts when it loses it.
func (r *Runner) setAssigned(ctx context.Context, assigned bool) {
	switch {
	case assigned && r.assignment == nil:
		ctx, r.unassign = context.WithCancel(ctx)
		r.assignment = ctx
		for _, t := range r.tasks {
			r.workers.Go(func() { t.keepScanning(ctx, r.call(), r.PollInterval) })
		}
		for _, serve := range r.services {
			r.workers.Go(func() { concurrency.RestartOnPanic(ctx, r.app.Env().Logger, func() { serve(ctx, r.app) }) })
		}
	case !assigned && r.assignment != nil:
		r.setSubscribed(ctx, false)
		r.unassign()
		r.assignment, r.held = nil, heldJobs{}
	}
}

func (r *Runner) logFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && crm.CodeOf(err) != crm.CodeGuard {
		r.app.Env().Logger.Warn("failed to update the job queue; will retry", "error", err)
	}
}

// step queues new jobs and starts the due ones.
func (r *Runner) step(ctx context.Context, polling bool) error {
	var s state
	f, err := r.app.TrustedNode(app.System).Read(ctx, app.Local, func(rd *store.Reader) (err error) {
		if s, err = readState(rd); err == nil && polling {
			err = r.stopCanceled(rd)
		}
		return err
	})
	if err != nil {
		return err
	}
	crashes := r.app.Env().Background.Merge(s.crashes) // before any work starts
	leading := r.masters.Leading()
	r.setAssigned(ctx, s.node == r.app.Env().Self || s.node == 0 && leading)
	if s.record == nil || !f.Connected {
		return nil
	}
	if crashes != s.crashes && polling {
		err = Edit(ctx, r.call(), "job.crashes", func(rd *store.Reader, req *crm.Request) error {
			s.set(rd, req, Values{crm.QueueCrashes: crm.TextValue(crashes)})
			return nil
		})
	}
	if leading && polling {
		err = errors.Join(err, r.assign(ctx), r.prune(ctx))
	}
	if r.assignment != nil && polling {
		err = errors.Join(err, r.held.release(ctx, r.call(), r.masters))
	}
	due, dueErr := r.mayHaveDueJobs(ctx)
	if err = errors.Join(err, dueErr); due && polling {
		err = errors.Join(err, r.startTasks(s))
	}
	if r.assignment != nil {
		err = errors.Join(err, r.stepHandlers(r.assignment, due && s.paused == ""))
	}
	return err
}

// mayHaveDueJobs lets an idle queue get by with one query instead of one per group.
func (r *Runner) mayHaveDueJobs(ctx context.Context) (due bool, err error) {
	if len(r.running) > 0 {
		return true, nil
	}
	err = Read(ctx, r.call(), func(rd *store.Reader) error {
		page, err := Find(rd, Filter{State: api.QueuedWaiting, Until: r.app.Now(), Limit: 1})
		if due = len(page.Records) > 0; !due {
			clear(r.upcoming)
		}
		return err
	})
	return due, err
}

// stopCanceled stops the attempts whose jobs were canceled or deleted.
func (r *Runner) stopCanceled(rd *store.Reader) error {
	for _, running := range r.running {
		for id, stop := range running {
			rec, err := rd.Record(crm.EntityQueuedJob, id)
			if err != nil {
				return err
			}
			if rec == nil || rec.Deleted || (Job{rec}).State() == api.QueuedCanceled {
				stop()
			}
		}
	}
	return nil
}

func (r *Runner) startTasks(s state) (err error) {
	r.slotWanted.Store(false)
	for _, t := range r.tasks {
		if t.Outbound && s.paused != "" {
			continue
		}
		if r.assignment != nil {
			err = errors.Join(err, r.startDue(r.assignment, t.Run, t.group()), r.requestSlot(r.assignment, t))
		}
	}
	return err
}

// requestSlot asks for a slot if an urgent task has a due job and none that is running.
func (r *Runner) requestSlot(ctx context.Context, t Task) error {
	if !t.Urgent || len(r.running[t.group()]) > 0 || r.hasFreeSlot(t.group()) {
		return nil
	}
	return Read(ctx, r.call(), func(rd *store.Reader) error {
		page, err := Find(rd, Filter{Group: t.group(), State: api.QueuedWaiting, Until: r.app.Now(), Limit: 1})
		r.slotWanted.CompareAndSwap(false, len(page.Records) > 0)
		return err
	})
}

// stepHandlers queues new jobs, which causes another step, and optionally starts the due ones.
func (r *Runner) stepHandlers(ctx context.Context, start bool) (err error) {
	inUse := false
	for _, h := range r.handlers {
		var groups []crm.RecordID
		err = errors.Join(err, Read(ctx, r.call(), func(rd *store.Reader) (err error) {
			groups, err = h.Groups(rd)
			return err
		}))
		for _, group := range groups {
			inUse = true
			r.setSubscribed(ctx, true) // before Enqueue reads, so that no change is missed
			if err = errors.Join(err, enqueueGroup(ctx, r.call(), h, group)); start {
				err = errors.Join(err, r.startDue(ctx, h.Run, group))
			}
		}
	}
	r.setSubscribed(ctx, inUse) // unused handlers must add no work to a commit
	return err
}

func enqueueGroup(ctx context.Context, c *app.Call, h Handler, group crm.RecordID) error {
	build := func(rd *store.Reader, req *crm.Request) error { return h.Enqueue(rd, req, group, c.App.Now()) }
	return findWork(ctx, c, "the trigger of the workflow or webhook "+group.String(), func(ctx context.Context) error {
		return Edit(ctx, c, "job.enqueue", build)
	})
}

// findWork runs a search for new jobs, unless it is suspended, which an alert reports.
func findWork(ctx context.Context, c *app.Call, name string, find func(context.Context) error) error {
	err := c.App.Env().Background.Do(ctx, crashloop.Work{Name: name, Routine: true}, find)
	if crm.CodeOf(err) == crashloop.CodeSuspended {
		return nil
	}
	return err
}

// assign assigns the queue to a reachable master with the platform role. It writes only if the choice changes, so an
// idle cluster stays idle.
func (r *Runner) assign(ctx context.Context) error {
	health, err := r.masters.LocalHealth(ctx)
	if err != nil {
		return err
	}
	return Edit(ctx, r.call(), "job.assign", func(rd *store.Reader, req *crm.Request) error {
		var candidates []crm.NodeID
		for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
			if err != nil {
				return err
			}
			if n := crm.NodeID(rec.Value(crm.NodeNumber).Int()); health.Server(n).Reachable && discovery.NodeOf(rec).Serves(discovery.Platform) {
				candidates = append(candidates, n)
			}
		}
		s, err := readState(rd)
		if n := chooseNode(r.app.Env().Self, s.node, candidates); err == nil && n != s.node {
			s.set(rd, req, Values{crm.QueueNode: crm.IntegerValue(int64(n))})
		}
		return err
	})
}

// prune deletes a batch of the jobs that ended before the retention period.
func (r *Runner) prune(ctx context.Context) error {
	now := r.app.Now()
	if now.Sub(r.pruned).Abs() < pruneInterval {
		return nil
	}
	return Edit(ctx, r.call(), "job.prune", func(rd *store.Reader, req *crm.Request) error {
		for _, state := range []api.QueuedJobState{api.QueuedDone, api.QueuedFailed, api.QueuedCanceled} {
			page, err := Find(rd, Filter{State: state, Until: now.Add(-Retention), Limit: batchSize})
			if err != nil {
				return err
			}
			for _, rec := range page.Records {
				Delete(rd, req, rec)
				req.Guards = append(req.Guards, crm.Guard{
					Kind:   crm.GuardEquals,
					Entity: rec.Entity,
					Record: rec.ID,
					Field:  crm.JobTime,
					Value:  rec.Value(crm.JobTime),
				})
			}
		}
		if len(req.Ops) == 0 {
			r.pruned = now
		}
		return nil
	})
}

// Running returns the number of running jobs. It is safe for concurrent use.
func (r *Runner) Running() int { return int(r.active.Load()) }

func (r *Runner) hasFreeSlot(group crm.RecordID) bool {
	return len(r.running[group]) < maxRunningPerGroup && (r.MaxRunning == 0 || r.Running() < r.MaxRunning)
}

// startDue fills the free slots of a group. It queries jobs in batches, because a query has to skip the index entries of
// all jobs that have ended since the store last wrote its buffer.
func (r *Runner) startDue(ctx context.Context, run func(context.Context, *Attempt) error, group crm.RecordID) error {
	if !r.hasFreeSlot(group) {
		return nil
	}
	return Read(ctx, r.call(), func(rd *store.Reader) error {
		for queried := false; r.hasFreeSlot(group); {
			list := r.upcoming[group]
			if len(list) == 0 {
				if delete(r.upcoming, group); queried {
					return nil
				}
				page, err := Find(rd, Filter{Group: group, State: api.QueuedWaiting, Until: r.app.Now(), Limit: batchSize})
				if err != nil {
					return err
				}
				r.upcoming[group], queried = page.Records, true
				continue
			}
			r.upcoming[group] = list[1:]
			if rec, err := rd.Record(crm.EntityQueuedJob, list[0].ID); err != nil {
				return err
			} else if rec != nil && rec.Stamp == list[0].Stamp && r.running[group][rec.ID] == nil {
				r.start(ctx, run, Job{rec})
			}
		}
		return nil
	})
}

func (r *Runner) start(ctx context.Context, run func(context.Context, *Attempt) error, j Job) {
	if r.running[j.Group()] == nil {
		r.running[j.Group()] = map[crm.RecordID]context.CancelFunc{}
	}
	ctx, stop := context.WithCancel(ctx)
	r.running[j.Group()][j.ID] = stop
	r.active.Add(1)
	r.workers.Go(func() {
		defer stop()
		r.attempt(ctx, run, j)
	})
}

// attempt runs a job and frees its slot.
func (r *Runner) attempt(ctx context.Context, run func(context.Context, *Attempt) error, j Job) {
	a := &Attempt{Job: j, Call: r.call(), Intent: "job.attempt", masters: r.masters, start: r.app.Now(), slotWanted: &r.slotWanted}
	err := r.app.Env().Background.Do(ctx, j.asWork(), func(ctx context.Context) error { return run(ctx, a) })
	if err != nil && !a.ended {
		a.Call, a.Intent = r.call(), "job.attempt"
		_ = a.End(ctx, Result{Err: err, RetryAfter: a.Backoff(err)}) // fails only if ctx has ended or the job has changed
	}
	if a.ended {
		r.attempts.WithLabelValues(j.Kind(), string(a.State())).Inc()
	}
	select {
	case <-r.stopping:
	case r.ended <- a.Job:
	}
}

// Metrics returns a collector for the attempts of this node and the state of the queue.
func (r *Runner) Metrics() prometheus.Collector {
	jobs := meter.NewFuncCollector("job_queue_jobs", "Waiting and failed jobs in the masters' queue, each counted up to 1,000.", func(report meter.ReportFunc) {
		if s, err := Status(context.Background(), r.call(), app.None{}); err == nil {
			report(float64(s.Waiting), string(api.QueuedWaiting))
			report(float64(s.Failed), string(api.QueuedFailed))
		}
	}, "state")
	const pausedHelp = "1 if an administrator or a restore has paused the masters' job queue."
	paused := meter.NewFuncCollector("job_queue_paused", pausedHelp, func(report meter.ReportFunc) {
		_ = Read(context.Background(), r.call(), func(rd *store.Reader) error { // the series is absent after an error
			s, err := readState(rd)
			if err == nil {
				report(meter.BoolValue(s.paused != ""))
			}
			return err
		})
	})
	return meter.NewScrape(r.attempts, jobs, paused)
}
