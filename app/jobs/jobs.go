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

// Config configures a node's jobs.
type Config struct {
	Dir  string // created on the first upload
	App  *app.App
	Site string // name of this node's site
	Keys Keys   // encrypts the job files; nil stores them as plaintext
	// CheckEncryption returns an error if the node cannot encrypt field values right now. It may be nil.
	CheckEncryption func() error
	// WriteFileAtomic creates or replaces a file atomically and durably.
	WriteFileAtomic func(path string, content []byte) error
	Now             func() time.Time // nil: time.Now
	Logger          *slog.Logger     // nil: slog.Default
	Retention       time.Duration    // how long a finished job is kept; default 14 days
	MaxFileBytes    int64            // maximum upload size in bytes; default 4 GiB
	MaxActorBytes   int64            // maximum bytes of one actor's uploads and failed rows; default 8 GiB
	MinFreeBytes    int64            // bytes that an upload must leave free on the disk; default 1 GiB
}

// Jobs manages the jobs of a node. It is safe for concurrent use.
type Jobs struct {
	cfg         Config
	trustedNode app.Node      // not scoped to a user; for bookkeeping
	wake        chan struct{} // signaled when a job may be ready to run
	durations   *prometheus.HistogramVec

	filesMu sync.Mutex // held while the running job or Purge writes job files; lock before mu

	mu           sync.Mutex  // protects the fields below
	entries      []*jobEntry // sorted by ID
	nextID       int         // ID of the next job to be created
	stateChanged chan struct{}
	reservations map[*reservation]bool // jobs that are being created
	activePurges int                   // purges in progress; no job runs while there are any
}

// A jobEntry is a job with its internal state.
type jobEntry struct {
	api.Job
	checkpoint
	idempotencyKeys []usedKey
	plan            *importer.Plan          // nil if the file must be analyzed again
	cancel          context.CancelCauseFunc // nil unless the job is running
}

// A checkpoint is a job's progress. It refers only to durable data.
type checkpoint struct {
	Offset          int64      `json:"offset"`        // how far the first pass has processed the file; see importer.Run.From
	FailedRowsBytes int64      `json:"failed_bytes"`  // length of failed.csv
	EditLogBytes    int64      `json:"edits_bytes"`   // length of the edit log
	Windows         seqWindows `json:"windows"`       // the sequence number ranges that identify this job's edits
	UndoneBlocks    int        `json:"undone_blocks"` // blocks of the edit log that an undo has reverted

	TentativeResultsBytes int64   `json:"pending_bytes"` // length of the file "pending"
	RetryOffset           int64   `json:"retried"`       // like Offset, but for the second pass
	AwaitedSeq            crm.Seq `json:"awaits"`        // the node's newest mutation when the job last ran; a pending job waits for its outcome
}

// A seqWindow is the range of sequence numbers that a node assigned while a job ran. Edits in the range by
// the job's actor belong to the job.
type seqWindow struct {
	Node  crm.NodeID `json:"node"`
	Actor string     `json:"actor"`
	First crm.Seq    `json:"first"`
	Last  crm.Seq    `json:"last"` // 0 while the window is open
	Rev   crm.Rev    `json:"rev"`  // the node's revision when the window was opened
	Undo  bool       `json:"undo,omitempty"`
}

func (win seqWindow) contains(s crm.Stamp) bool {
	return s.Node == win.Node && s.Actor == win.Actor && s.Seq >= win.First && (win.Last == 0 || s.Seq <= win.Last)
}

type seqWindows []seqWindow

func (ws seqWindows) contains(s crm.Stamp) bool {
	return slices.ContainsFunc(ws, func(win seqWindow) bool { return win.contains(s) })
}

// Open loads the jobs in c.Dir. Run resumes those that were running when the node stopped.
func Open(c Config) (*Jobs, error) {
	c.Retention, c.MaxFileBytes, c.MinFreeBytes = cmp.Or(c.Retention, 14*24*time.Hour), cmp.Or(c.MaxFileBytes, 4<<30), cmp.Or(c.MinFreeBytes, 1<<30)
	c.MaxActorBytes = cmp.Or(c.MaxActorBytes, 8<<30)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	if c.Now == nil {
		c.Now = time.Now
	}
	j := &Jobs{cfg: c, trustedNode: c.App.TrustedNode(app.Job), durations: newDurations(), wake: make(chan struct{}, 1), nextID: 1, reservations: map[*reservation]bool{}, stateChanged: make(chan struct{})}
	return j, j.loadAll()
}

func (j *Jobs) path(id int, name string) string {
	return filepath.Join(j.cfg.Dir, strconv.Itoa(id), name)
}

// notifyChanged wakes the callers that are waiting for a job. The caller must hold mu.
func (j *Jobs) notifyChanged() {
	close(j.stateChanged)
	j.stateChanged = make(chan struct{})
}

func (j *Jobs) find(id int) (*jobEntry, error) {
	i := slices.IndexFunc(j.entries, func(entry *jobEntry) bool { return entry.ID == id })
	if i < 0 {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: strconv.Itoa(id), Message: "this node has no such job; run `tradepost job list` to see its jobs"}
	}
	return j.entries[i], nil
}

// List returns the jobs, newest first.
func (j *Jobs) List() []api.Job {
	j.mu.Lock()
	defer j.mu.Unlock()
	out := make([]api.Job, 0, len(j.entries))
	for _, entry := range slices.Backward(j.entries) {
		out = append(out, cloneJob(&entry.Job))
	}
	return out
}

// Get waits until a job is no longer active or the timeout expires, and returns the job. A timeout of 0
// returns immediately.
func (j *Jobs) Get(ctx context.Context, id int, timeout time.Duration) (api.Job, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		j.mu.Lock()
		entry, err := j.find(id)
		if err != nil {
			j.mu.Unlock()
			return api.Job{}, err
		}
		job, stateChanged := cloneJob(&entry.Job), j.stateChanged
		j.mu.Unlock()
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
	plan, _, err := j.analyze(ctx, id, spec, 0)
	return plan, err
}

// analyze analyzes up to maxRows rows of the file, or all rows if maxRows is 0. It also returns the node
// scoped to the job's actor.
func (j *Jobs) analyze(ctx context.Context, id int, spec api.ImportSpec, maxRows int) (*importer.Plan, actorNode, error) {
	node := j.nodeFor("")
	j.mu.Lock()
	entry, err := j.find(id)
	var name string
	var uploadedAt time.Time
	if err == nil && entry.Mass != nil {
		err = stateError(entry, "this job is a mass update and has no file")
	}
	if err == nil {
		node.actor, name, uploadedAt = entry.Actor, entry.File.Name, entry.CreatedAt
	}
	j.mu.Unlock()
	if err != nil {
		return nil, node, err
	}
	fixes, err := j.loadFixes(id)
	if err != nil {
		return nil, node, err
	}
	file := importer.File{Name: name, UploadedAt: uploadedAt, Fixes: fixes, MaxRows: maxRows, Open: func() (io.ReadCloser, error) { return j.openFile(j.path(id, uploadFile), os.O_RDONLY) }}
	var schema *crm.Schema
	if _, err := node.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		schema = rd.Schema()
		return nil
	}); err != nil {
		return nil, node, err
	}
	plan, err := importer.Analyze(ctx, file, spec, schema, j.cfg.Site)
	return plan, node, err
}

// Start queues the import of a job's file, or a dry run of it.
func (j *Jobs) Start(ctx context.Context, id int, c app.Caller, spec api.ImportSpec, dryRun bool) (api.Job, error) {
	if job, done, err := j.replay(c); done { // check before analyzing, because a finished job has no file
		return job, err
	}
	plan, err := j.Analyze(ctx, id, spec)
	if err == nil {
		_, err = j.nodeFor(c.Actor).Read(ctx, app.Local, plan.CheckPermission)
	}
	if err == nil && !dryRun {
		err = j.checkEncryptionKeys(plan)
	}
	if err != nil {
		return api.Job{}, err
	}
	return j.update(id, c, func(entry *jobEntry) error {
		if entry.State != api.JobUploaded && !(entry.DryRun && entry.State == api.JobDone) {
			return stateError(entry, "the import was already started; use `tradepost job resume` to continue a stopped job")
		}
		entry.checkpoint, entry.Counts, entry.Reasons, entry.Failures, entry.HasFailedRows, entry.Error = checkpoint{}, api.JobCounts{}, nil, nil, false, nil
		entry.Actor, entry.Spec, entry.DryRun, entry.plan, entry.Profile = c.Actor, spec, dryRun, plan, &plan.FileProfile
		if slices.ContainsFunc(j.entries, func(other *jobEntry) bool { return other.State.Active() }) {
			entry.plan = nil // a plan can be large, so a job in the queue analyzes its file again when it runs
		}
		entry.State = api.JobWaiting
		return nil
	})
}

// checkEncryptionKeys rejects an import that sets an encrypted field while the node has no keys, because
// every row would fail.
func (j *Jobs) checkEncryptionKeys(plan *importer.Plan) error {
	field := plan.EncryptedField()
	if field == "" || j.cfg.CheckEncryption == nil {
		return nil
	}
	err := j.cfg.CheckEncryption()
	if err == nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeOf(err), Op: "import", Item: field, Message: "the field is encrypted, and this node has no keys until it is online; import the file then, or ignore the column", Err: err}
}

// Resume continues a stopped job. Its remaining edits are made as the caller.
func (j *Jobs) Resume(id int, c app.Caller) (api.Job, error) {
	return j.update(id, c, func(entry *jobEntry) error {
		if entry.State != api.JobStopped {
			return stateError(entry, "only a stopped job can be resumed; this one is %s", entry.State)
		}
		entry.State, entry.Error, entry.Actor = api.JobWaiting, nil, c.Actor
		if entry.Undo != nil {
			entry.State = api.JobUndoing
		}
		return nil
	})
}

// Undo queues the undo of an import. To undo a mass update, start a separate job with [Jobs.StartMass].
func (j *Jobs) Undo(id int, c app.Caller) (api.Job, error) {
	return j.update(id, c, func(entry *jobEntry) error {
		if entry.Mass != nil {
			return stateError(entry, "this job is not an import; undo a mass update with `tradepost record mass undo %s`", cmp.Or(entry.Mass.MassUpdate, "ID"))
		}
		if entry.State != api.JobStopped && entry.State != api.JobPending && entry.State != api.JobDone || entry.DryRun {
			return stateError(entry, "only a finished or stopped import that was not a dry run can be undone; this job is %s", entry.State)
		}
		if entry.Undo == nil {
			entry.Undo = &api.ImportUndoResult{}
		}
		entry.State, entry.Error, entry.Actor, entry.Counts.Pending = api.JobUndoing, nil, c.Actor, 0
		return nil
	})
}

var errCanceled = errors.New("canceled")

// Cancel stops a job. Its changes remain until it is undone.
func (j *Jobs) Cancel(id int) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	entry, err := j.find(id)
	switch {
	case err != nil:
		return api.Job{}, err
	case !entry.State.Unfinished():
		return api.Job{}, stateError(entry, "the job is not running; it is %s", entry.State)
	case entry.cancel != nil:
		entry.cancel(errCanceled)
		return cloneJob(&entry.Job), nil
	}
	entry.State, entry.UpdatedAt = api.JobStopped, j.cfg.Now().UTC()
	j.notifyChanged()
	j.wakeScheduler() // another pending job may be the oldest now
	return cloneJob(&entry.Job), j.save(entry)
}

// update applies edit to a job, saves it, and wakes the scheduler.
func (j *Jobs) update(id int, c app.Caller, edit func(*jobEntry) error) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if job, done, err := j.replayLocked(c); done {
		return job, err
	}
	entry, err := j.find(id)
	if err != nil {
		return api.Job{}, err
	}
	original := *entry
	if err := edit(entry); err != nil {
		return api.Job{}, err
	}
	entry.UpdatedAt = j.cfg.Now().UTC()
	j.recordIdempotencyKey(entry, c)
	if err := j.save(entry); err != nil {
		*entry = original
		return api.Job{}, err
	}
	j.notifyChanged()
	j.wakeScheduler()
	return cloneJob(&entry.Job), nil
}

// wakeScheduler wakes Run to look for a job.
func (j *Jobs) wakeScheduler() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}
