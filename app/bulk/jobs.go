package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// Config configures a node's jobs.
type Config struct {
	Dir  string // created on the first upload
	App  *app.App
	Site string       // name of this node's site
	Keys jobfile.Keys // encrypts the job files; nil stores them as plaintext
	// Masters is nil at a branch.
	Masters Masters
	// CheckEncryption returns an error if the node cannot encrypt field values right now. It may be nil.
	CheckEncryption func() error
	// FetchKeys tries to get missing keys before an upload, which would otherwise be encrypted with a key that a
	// restart loses. It may be nil.
	FetchKeys func(context.Context)
	// MediaType returns the type of an imported attachment, given its name and its first bytes.
	MediaType func(name string, head []byte) string
	// WriteFileAtomic creates or replaces a file atomically and durably.
	WriteFileAtomic func(path string, content []byte) error
	Now             func() time.Time // nil: time.Now
	Logger          *slog.Logger     // nil: slog.Default
	Retention       time.Duration    // how long a finished job is kept; default 14 days
	MaxFileBytes    int64            // maximum upload size in bytes; default 4 GiB
	MaxActorBytes   int64            // maximum bytes of one actor's uploads and failed rows; default 8 GiB
	MaxTotalBytes   int64            // like MaxActorBytes, for all actors together; 0 means no limit
	MaxTotalJobs    int              // maximum number of open jobs of all actors together; 0 means no limit
	MinFreeBytes    int64            // bytes that an upload must leave free on the disk; default 1 GiB
}

// Jobs manages the imports and mass updates of a node. It is safe for concurrent use.
type Jobs struct {
	*env
	// Each part uses only those above it.
	files   *fileStore
	table   *table
	planner *planner
	purger  *purger
	cluster *cluster // nil at a branch
	runner  *runner
}

// Open loads the jobs in c.Dir. Run resumes those that were running when the node stopped.
func Open(c Config) (*Jobs, error) {
	c.Retention, c.MaxFileBytes, c.MinFreeBytes = cmp.Or(c.Retention, 14*24*time.Hour), cmp.Or(c.MaxFileBytes, 4<<30), cmp.Or(c.MinFreeBytes, 1<<30)
	c.MaxActorBytes = cmp.Or(c.MaxActorBytes, 8<<30)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	if c.Now == nil {
		c.Now = time.Now
	}
	e := &env{cfg: c, trustedNode: c.App.TrustedNode(app.Job)}
	files := &fileStore{&e.cfg}
	t := newTable(&e.cfg, files)
	j := &Jobs{env: e, files: files, table: t, planner: newPlanner(e, t, files), purger: &purger{e, t, files}}
	if c.Masters != nil {
		j.cluster = newCluster(j)
	}
	j.runner = &runner{env: e, table: t, files: files, planner: j.planner, cluster: j.cluster, durations: newDurations()}
	if err := t.loadAll(); err != nil || j.cluster == nil { // a branch sends its edits again after a restore
		return j, err
	}
	return j, j.cluster.failRestoredJobs(context.Background())
}

// Holds reports whether a job belongs to this node, as opposed to being a copy from another master.
func (j *Jobs) Holds(id int) bool {
	entry, r := j.table.lookup(id)
	return entry != nil && !r.IsCopy
}

// List returns the jobs, newest first.
func (j *Jobs) List() []api.Job {
	j.table.mu.Lock()
	defer j.table.mu.Unlock()
	out := make([]api.Job, 0, len(j.table.entries))
	for _, entry := range slices.Backward(j.table.entries) {
		out = append(out, cloneJob(&entry.Job))
	}
	return out
}

// Get waits until a job is no longer active or the timeout expires, and returns the job. A timeout of 0
// returns immediately.
func (j *Jobs) Get(ctx context.Context, id int, timeout time.Duration) (api.Job, error) {
	if err := j.cluster.refresh(ctx, id); err != nil {
		return api.Job{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		j.table.mu.Lock()
		entry, err := j.table.find(id)
		if err != nil {
			j.table.mu.Unlock()
			return api.Job{}, err
		}
		job, stateChanged := cloneJob(&entry.Job), j.table.stateChanged
		j.table.mu.Unlock()
		if !job.State.Active() || ctx.Err() != nil {
			return job, nil
		}
		select {
		case <-stateChanged:
		case <-ctx.Done():
		}
	}
}

// stateError returns the error for an action that the job's state does not allow.
func stateError(entry *jobEntry, format string, args ...any) error {
	return &crm.Error{Code: crm.CodeInvalid, Item: "job " + strconv.Itoa(entry.ID), Message: fmt.Sprintf(format, args...)}
}

// Analyze reads a job's file and returns the plan for importing it with the given spec.
func (j *Jobs) Analyze(ctx context.Context, id int, spec api.ImportSpec) (*importer.Plan, error) {
	plan, _, err := j.planner.analyze(ctx, id, spec, 0)
	return plan, err
}

// previewSampleRows is how many rows a preview analyzes to detect the file's formats.
const previewSampleRows = 1000

// Preview returns the expected outcome of the first n rows of a job's file. It reads only the start of the
// file.
func (j *Jobs) Preview(ctx context.Context, id int, spec api.ImportSpec, n int) (api.FileProfile, []api.PreviewRow, error) {
	plan, node, err := j.planner.analyze(ctx, id, spec, previewSampleRows)
	if err != nil {
		return api.FileProfile{}, nil, err
	}
	rows, err := plan.Preview(ctx, node, node.actor, n)
	return plan.FileProfile, rows, err
}

// Start queues the import of a job's file, or a dry run of it.
func (j *Jobs) Start(ctx context.Context, id int, c app.Caller, spec api.ImportSpec, dryRun bool) (api.Job, error) {
	if job, done, err := j.replay(ctx, c); done { // check before analyzing, because a finished job has no file
		return job, err
	}
	plan, err := j.planner.plan(ctx, id, c.Actor, spec, nil)
	if err == nil {
		err = j.planner.checkStart(plan, dryRun)
	}
	if err != nil {
		return api.Job{}, err
	}
	job, err := j.table.update(id, c.RequestKey(), func(entry *jobEntry) error {
		if entry.State != api.JobUploaded && !(entry.DryRun && entry.State == api.JobDone) {
			return stateError(entry, "the import was already started; use `tradepost job retry` to continue a stopped job")
		}
		entry.checkpoint, entry.Counts, entry.Reasons, entry.Failures, entry.HasFailedRows, entry.Error = checkpoint{}, api.JobCounts{}, nil, nil, false, nil
		entry.Actor, entry.Spec, entry.DryRun, entry.Skipped = c.Actor, spec, dryRun, nil
		entry.setPlan(plan)
		if slices.ContainsFunc(j.table.entries, func(other *jobEntry) bool { return other.State.Active() }) {
			entry.plan = nil // a plan can be large, so a job in the queue analyzes its file again when it runs
		}
		entry.State = api.JobWaiting
		return nil
	})
	if err != nil {
		return job, err
	}
	return job, j.acknowledge(ctx, id)
}

// Run runs the jobs one at a time until ctx is done. An interrupted job resumes after the next Open.
func (j *Jobs) Run(ctx context.Context) error {
	if j.cluster != nil {
		var reconciler sync.WaitGroup
		defer reconciler.Wait()
		reconciler.Go(func() { j.cluster.run(ctx) })
	}
	return j.runner.runAll(ctx)
}

// create allocates a job's id and directory, calls writeFiles to write its files, and adds it to the list.
// op names the operation in errors. The error has CodeQuota if the caller has too many open jobs.
func (j *Jobs) create(ctx context.Context, op string, c app.Caller, job api.Job, writeFiles func(*jobEntry, *reservation) error) (api.Job, error) {
	j.table.mu.Lock()
	if _, replayed, _ := j.table.replayLocked(c.RequestKey()); !replayed { // a retry adds no job
		if err := j.table.checkOpenJobs(c.Actor); err != nil {
			j.table.mu.Unlock()
			return api.Job{}, err
		}
	}
	id, reserved := j.table.nextID, &reservation{actor: c.Actor}
	j.table.nextID++
	j.table.reservations[reserved] = true
	j.table.mu.Unlock()
	defer func() {
		j.table.mu.Lock()
		defer j.table.mu.Unlock()
		delete(j.table.reservations, reserved)
	}()
	var r replication
	if j.cluster != nil {
		pos, err := j.position(ctx)
		if err != nil {
			return api.Job{}, err
		}
		r.Timeline = pos.Timeline
		if id, err = j.cluster.newNumber(ctx, id); err != nil {
			return api.Job{}, err
		}
	}
	now := j.cfg.Now().UTC()
	job.ID, job.CreatedAt, job.UpdatedAt = id, now, now
	entry := &jobEntry{Job: job, replication: r}
	err := j.files.makeDir(j.files.path(id, ""))
	if err == nil {
		err = writeFiles(entry, reserved)
	}
	var added api.Job
	if err == nil {
		added, err = j.table.add(entry, c)
	}
	if added.ID != id {
		j.files.deleteBlob(entry.upload)
		return added, errors.Join(diskError(op, err), os.RemoveAll(j.files.path(id, "")))
	}
	return added, nil
}

// RetainedBlobs returns the blobs that this node must keep for jobs; see [blobsync.Config.Retained].
func (j *Jobs) RetainedBlobs(ctx context.Context) ([]blob.ID, error) {
	if j.cluster != nil {
		return j.cluster.retainedBlobs(ctx)
	}
	return j.table.blobsInUse(), nil
}
