package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Config says where jobs live and what they work on.
type Config struct {
	Dir  string // is made when the first file comes
	App  *app.App
	Site string // that imports
	Keys Keys   // of the files; nil: they lie open
	// Sealing returns why no sealed field can be filled here now. Nil: they can be.
	Sealing func() error
	// Replace replaces a file whole and durably.
	Replace func(path string, content []byte) error
	Now     func() time.Time // nil: time.Now
	Logger  *slog.Logger     // nil: slog.Default
	Keep    time.Duration    // how long a job is kept after its end; 0: 14 days
	MaxFile int64            // bytes of a file; 0: 4 GiB
	MinFree int64            // bytes that an upload leaves free on the disk; 0: 1 GiB
}

// Jobs are the jobs of a node. Its methods may be called by any goroutine.
type Jobs struct {
	cfg  Config
	node app.Node      // not scoped to a user; for bookkeeping
	wake chan struct{} // holds a token when a job may wait
	took *prometheus.HistogramVec

	files sync.Mutex // held by the job that runs, or by Purge: who writes the files. Locked before mu

	mu     sync.Mutex // protects what follows
	list   []*work    // by ID
	next   int        // the next ID
	moved  chan struct{}
	purges int // that are under way: no job runs
}

// A work is a job with what only this package knows of it.
type work struct {
	api.Job
	place
	keys   []usedKey
	plan   *importer.Plan          // nil: the file is to be read again
	cancel context.CancelCauseFunc // nil: it does not run
}

// A place is how far a job is. What it speaks of is durable.
type place struct {
	Offset  int64   `json:"offset"`       // in the file; rows that end at or below it have their fate
	Rejects int64   `json:"failed_bytes"` // length of failed.csv
	Edits   int64   `json:"edits_bytes"`  // length of edits
	Windows windows `json:"windows"`      // of the edits of this job
	Back    int     `json:"back"`         // blocks of edits that an undo has taken back

	Tentative int64   `json:"pending_bytes"` // length of pending
	Retried   int64   `json:"retried"`       // the Offset of the second pass
	Awaits    crm.Seq `json:"awaits"`        // the newest Mutation of the node when the job last stopped running
}

// A window holds the numbers that a node gave its edits while a job ran. Those in it
// that have the job's actor are the job's.
type window struct {
	Node  crm.NodeID `json:"node"`
	Actor string     `json:"actor"`
	First crm.Seq    `json:"first"`
	Last  crm.Seq    `json:"last"` // 0: it is open
	Rev   crm.Rev    `json:"rev"`  // of the node when it was opened
	Undo  bool       `json:"undo,omitempty"`
}

func (w window) has(s crm.Stamp) bool {
	return s.Node == w.Node && s.Actor == w.Actor && s.Seq >= w.First && (w.Last == 0 || s.Seq <= w.Last)
}

type windows []window

func (w windows) have(s crm.Stamp) bool {
	return slices.ContainsFunc(w, func(win window) bool { return win.has(s) })
}

// Open reads the jobs in c.Dir. Those that ran when the node ended go on with Run.
func Open(c Config) (*Jobs, error) {
	c.Keep, c.MaxFile, c.MinFree = cmp.Or(c.Keep, 14*24*time.Hour), cmp.Or(c.MaxFile, 4<<30), cmp.Or(c.MinFree, 1<<30)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	if c.Now == nil {
		c.Now = time.Now
	}
	j := &Jobs{cfg: c, node: c.App.Trusted(app.Job), took: newDurations(), wake: make(chan struct{}, 1), next: 1, moved: make(chan struct{})}
	return j, j.load()
}

func (j *Jobs) path(id int, name string) string {
	return filepath.Join(j.cfg.Dir, strconv.Itoa(id), name)
}

// changed wakes those who wait for a job. It is called under mu.
func (j *Jobs) changed() {
	close(j.moved)
	j.moved = make(chan struct{})
}

func (j *Jobs) find(id int) (*work, error) {
	i := slices.IndexFunc(j.list, func(w *work) bool { return w.ID == id })
	if i < 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: strconv.Itoa(id), Message: "this node has no such job; `tradepost job list` shows those it has"}
	}
	return j.list[i], nil
}

// List returns the jobs, newest first.
func (j *Jobs) List() []api.Job {
	j.mu.Lock()
	defer j.mu.Unlock()
	out := make([]api.Job, 0, len(j.list))
	for _, w := range slices.Backward(j.list) {
		out = append(out, cloneJob(&w.Job))
	}
	return out
}

// Get returns a job: at once if patience is 0, else when it no longer goes on by itself,
// or patience ends.
func (j *Jobs) Get(ctx context.Context, id int, patience time.Duration) (api.Job, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		j.mu.Lock()
		w, err := j.find(id)
		if err != nil {
			j.mu.Unlock()
			return api.Job{}, err
		}
		job, moved := cloneJob(&w.Job), j.moved
		j.mu.Unlock()
		if !job.State.Active() || ctx.Err() != nil {
			return job, nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
		}
	}
}

// A misfit is the error of an action that does not suit the job's state.
func misfit(w *work, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: "job " + strconv.Itoa(w.ID), Message: fmt.Sprintf(format, args...)}
}

// Survey reads the file of a job as an import by the Spec would.
func (j *Jobs) Survey(ctx context.Context, id int, spec api.ImportSpec) (*importer.Plan, error) {
	plan, _, err := j.survey(ctx, id, spec, 0)
	return plan, err
}

// survey reads at most so many rows of the file, all of them if most is 0. It returns as whom.
func (j *Jobs) survey(ctx context.Context, id int, spec api.ImportSpec, most int) (*importer.Plan, actorNode, error) {
	who := j.as("")
	j.mu.Lock()
	w, err := j.find(id)
	var name string
	if err == nil && w.Mass != nil {
		err = misfit(w, "this job is a mass update and has no file")
	}
	if err == nil {
		who.actor, name = w.Actor, w.File.Name
	}
	j.mu.Unlock()
	if err != nil {
		return nil, who, err
	}
	fixes, err := j.fixes(id)
	if err != nil {
		return nil, who, err
	}
	file := importer.File{Name: name, Dir: j.path(id, ""), Fixes: fixes, Most: most, Open: func() (io.ReadCloser, error) { return j.open(j.path(id, fileName), os.O_RDONLY) }}
	var schema *crm.Schema
	if _, err := who.Read(ctx, crm.Demand{Level: crm.Local}, func(rd *store.Reader) error {
		schema = rd.Schema()
		return nil
	}); err != nil {
		return nil, who, err
	}
	plan, err := importer.Survey(ctx, file, spec, schema, j.cfg.Site)
	return plan, who, err
}

// Start has the file of a job imported, or only looks what an import would do.
func (j *Jobs) Start(ctx context.Context, id int, c app.Caller, spec api.ImportSpec, dry bool) (api.Job, error) {
	if job, done, err := j.replay(c); done { // before the survey: a finished job has no file
		return job, err
	}
	plan, err := j.Survey(ctx, id, spec)
	if err == nil && !dry {
		err = j.mayFill(plan)
	}
	if err != nil {
		return api.Job{}, err
	}
	return j.turn(id, c, func(w *work) error {
		if w.State != api.JobUploaded && !(w.DryRun && w.State == api.JobDone) {
			return misfit(w, "the file was imported already; `tradepost job resume` continues what was stopped")
		}
		w.place, w.Counts, w.Reasons, w.First, w.Failed, w.Error = place{}, api.Counts{}, nil, nil, false, nil
		w.Actor, w.Spec, w.DryRun, w.plan, w.Found = c.Actor, spec, dry, plan, &plan.FileProfile
		w.State = api.JobWaiting
		return nil
	})
}

// mayFill refuses an import of which every row would fail for want of keys.
func (j *Jobs) mayFill(plan *importer.Plan) error {
	field := plan.Sealed()
	if field == "" || j.cfg.Sealing == nil {
		return nil
	}
	err := j.cfg.Sealing()
	if err == nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeOf(err), Op: "import", Item: field, Message: "the field is sealed, and this node has no keys until the line is up: import the file then, or leave the column out now", Err: err}
}

// Resume continues a job that was stopped. From here on its edits are the actor's.
func (j *Jobs) Resume(id int, c app.Caller) (api.Job, error) {
	return j.turn(id, c, func(w *work) error {
		if w.State != api.JobStopped {
			return misfit(w, "only a job that was stopped can be continued; this one is %s", w.State)
		}
		w.State, w.Error, w.Actor = api.JobWaiting, nil, c.Actor
		if w.Undo != nil {
			w.State = api.JobUndoing
		}
		return nil
	})
}

// Undo reverts an import. A mass update is reverted by a job of its own: see [Jobs.StartMass].
func (j *Jobs) Undo(id int, c app.Caller) (api.Job, error) {
	return j.turn(id, c, func(w *work) error {
		if w.Mass != nil {
			return misfit(w, "this job is not an import; undo a mass update with `tradepost mass undo %s`", cmp.Or(w.Mass.MassUpdate, "ID"))
		}
		if w.State != api.JobStopped && w.State != api.JobPending && w.State != api.JobDone || w.DryRun {
			return misfit(w, "only what was done and has ended can be taken back; this job is %s", w.State)
		}
		if w.Undo == nil {
			w.Undo = &api.ImportUndone{}
		}
		w.State, w.Error, w.Actor, w.Counts.Pending = api.JobUndoing, nil, c.Actor, 0
		return nil
	})
}

var errCancelled = errors.New("cancelled")

// Cancel stops a job. What it did stays, until somebody has it taken back.
func (j *Jobs) Cancel(id int) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	w, err := j.find(id)
	switch {
	case err != nil:
		return api.Job{}, err
	case !w.State.Unfinished():
		return api.Job{}, misfit(w, "the job does not run; it is %s", w.State)
	case w.cancel != nil:
		w.cancel(errCancelled)
		return cloneJob(&w.Job), nil
	}
	w.State, w.Changed = api.JobStopped, j.cfg.Now().UTC()
	j.changed()
	j.nudge() // another pending job may be the oldest now
	return cloneJob(&w.Job), j.save(w)
}

// turn edits a job durably, and has it done.
func (j *Jobs) turn(id int, c app.Caller, edit func(*work) error) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if job, done, err := j.replayLocked(c); done {
		return job, err
	}
	w, err := j.find(id)
	if err != nil {
		return api.Job{}, err
	}
	was := *w
	if err := edit(w); err != nil {
		return api.Job{}, err
	}
	w.Changed = j.cfg.Now().UTC()
	j.remember(w, c)
	if err := j.save(w); err != nil {
		*w = was
		return api.Job{}, err
	}
	j.changed()
	j.nudge()
	return cloneJob(&w.Job), nil
}

// nudge has Run look for a job.
func (j *Jobs) nudge() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}
