package bulk

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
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
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// Config configures a node's jobs.
type Config struct {
	Dir  string // created on the first upload
	App  *app.App
	Site string // name of this node's site
	Keys Keys   // encrypts the job files; nil stores them as plaintext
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

// Jobs manages the jobs of a node. It is safe for concurrent use.
type Jobs struct {
	cfg         Config
	trustedNode app.Node      // not scoped to a user; for bookkeeping
	wake        chan struct{} // signaled when a job may be ready to run
	cluster     *cluster      // nil at a branch
	durations   *prometheus.HistogramVec
	workbooks   importer.Limiter
	planning    chan struct{} // has an element while an archive is planned, because its list of files can take 80 MiB

	filesMu sync.Mutex // held while the running job or Purge writes job files; lock before mu

	mu           sync.Mutex  // protects the fields below
	entries      []*jobEntry // sorted by ID
	nextID       int         // ID of the next job to be created
	stateChanged chan struct{}
	reservations map[*reservation]bool // jobs that are being created
	locked       map[int]bool          // see lockJob
	activePurges int                   // purges in progress; no job runs while there are any
}

// A jobEntry is a job with its internal state.
type jobEntry struct {
	api.Job
	checkpoint
	replication
	upload          blob.ID // zero for a mass update, and once the import has finished
	running         bool
	idempotencyKeys []usedKey
	plan            *importPlan             // nil if the upload must be planned again
	cancel          context.CancelCauseFunc // nil unless the job is running and can be interrupted
}

// A checkpoint is a job's progress. It refers only to durable data.
type checkpoint struct {
	SetupDone bool    `json:"setup_done,omitempty"`
	StepEnds  []int64 `json:"step_ends,omitempty"` // for each finished step, the length of failed.csv at its end

	Offset          int64      `json:"offset"`        // how far the first pass has processed the current step; see importer.Run.From
	FailedRowsBytes int64      `json:"failed_bytes"`  // length of failed.csv
	EditLogBytes    int64      `json:"edits_bytes"`   // length of the edit log
	Windows         seqWindows `json:"windows"`       // the sequence number ranges that identify this job's edits
	UndoneBlocks    int        `json:"undone_blocks"` // blocks of the edit log that an undo has reverted

	TentativeResultsBytes int64   `json:"pending_bytes"` // length of the file "pending"
	RetryOffset           int64   `json:"retried"`       // like Offset, but for the second pass
	AwaitedSeq            crm.Seq `json:"awaits"`        // the node's newest mutation when the job last ran; a pending job waits for its outcome

	// The node's position at the end of the last run.
	EndTimeline uint64  `json:"end_timeline"`
	EndRev      crm.Rev `json:"end_rev"`

	Attempts       []api.JobAttempt `json:"attempts,omitempty"`
	FailedAttempts int              `json:"failed_attempts,omitempty"` // since the job was queued or last made progress
}

// step returns the index of the current step.
func (c *checkpoint) step() int { return len(c.StepEnds) }

// A seqWindow is the range of sequence numbers that a node assigned while a job ran. Edits in the range by
// the job's actor belong to the job.
type seqWindow struct {
	Node  crm.NodeID `json:"node"`
	Actor string     `json:"actor"`
	First crm.Seq    `json:"first"`
	Last  crm.Seq    `json:"last"` // 0 while the window is open
	Rev   crm.Rev    `json:"rev"`  // the node's revision when the window was opened
	Undo  bool       `json:"undo,omitempty"`
	// LastRev closes the window instead of Last if another master took over the job.
	LastRev crm.Rev `json:"last_rev,omitempty"`
}

func (win seqWindow) isOpen() bool { return win.Last == 0 && win.LastRev == 0 }

func (win seqWindow) contains(s crm.Stamp) bool {
	beforeEnd := (win.Last == 0 || s.Seq <= win.Last) && (win.LastRev == 0 || s.Rev <= win.LastRev)
	return s.Node == win.Node && s.Actor == win.Actor && s.Seq >= win.First && beforeEnd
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
	j := &Jobs{cfg: c, trustedNode: c.App.TrustedNode(app.Job), durations: newDurations(), workbooks: importer.NewLimiter(),
		planning: make(chan struct{}, 1),
		wake:     make(chan struct{}, 1), nextID: 1, locked: map[int]bool{}, reservations: map[*reservation]bool{}, stateChanged: make(chan struct{})}
	if c.Masters != nil {
		j.cluster = newCluster(j)
	}
	if err := j.loadAll(); err != nil || j.cluster == nil { // a branch sends its edits again after a restore
		return j, err
	}
	return j, j.cluster.failRestoredJobs(context.Background())
}

func (j *Jobs) path(id int, name string) string {
	return filepath.Join(j.cfg.Dir, strconv.Itoa(id), name)
}

// notifyChanged wakes the callers that are waiting for a job. The caller must hold mu.
func (j *Jobs) notifyChanged() {
	close(j.stateChanged)
	j.stateChanged = make(chan struct{})
}

// await waits until done returns true or ctx ends. The caller must hold mu, which is released while waiting.
func (j *Jobs) await(ctx context.Context, done func() bool) error {
	for !done() {
		if err := ctx.Err(); err != nil {
			return err
		}
		changed := j.stateChanged
		j.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		j.mu.Lock()
	}
	return nil
}

// lockJob serializes the purge of a job with publishing, copying, adopting and discarding it. Those cannot use filesMu,
// because another job may be running.
func (j *Jobs) lockJob(ctx context.Context, id int) (unlock func(), err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.await(ctx, func() bool { return !j.locked[id] }); err != nil {
		return nil, err
	}
	j.locked[id] = true
	return func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.locked, id)
		j.notifyChanged()
	}, nil
}

// lookup returns a job and its replication state, or zero values if there is no such job.
func (j *Jobs) lookup(id int) (*jobEntry, replication) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if entry, err := j.find(id); err == nil {
		return entry, entry.replication
	}
	return nil, replication{}
}

// Holds reports whether a job belongs to this node, as opposed to being a copy from another master.
func (j *Jobs) Holds(id int) bool {
	entry, r := j.lookup(id)
	return entry != nil && !r.IsCopy
}

func (j *Jobs) find(id int) (*jobEntry, error) {
	i, found := slices.BinarySearchFunc(j.entries, id, func(entry *jobEntry, id int) int { return cmp.Compare(entry.ID, id) })
	if !found {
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
	if err := j.cluster.refresh(ctx, id); err != nil {
		return api.Job{}, err
	}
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

// Start queues the import of a job's file, or a dry run of it.
func (j *Jobs) Start(ctx context.Context, id int, c app.Caller, spec api.ImportSpec, dryRun bool) (api.Job, error) {
	if job, done, err := j.replay(ctx, c); done { // check before analyzing, because a finished job has no file
		return job, err
	}
	plan, err := j.plan(ctx, id, c.Actor, spec, nil)
	if err == nil {
		err = j.checkStart(plan, dryRun)
	}
	if err != nil {
		return api.Job{}, err
	}
	job, err := j.update(id, c.RequestKey(), func(entry *jobEntry) error {
		if entry.State != api.JobUploaded && !(entry.DryRun && entry.State == api.JobDone) {
			return stateError(entry, "the import was already started; use `tradepost job resume` to continue a stopped job")
		}
		entry.checkpoint, entry.Counts, entry.Reasons, entry.Failures, entry.HasFailedRows, entry.Error = checkpoint{}, api.JobCounts{}, nil, nil, false, nil
		entry.Actor, entry.Spec, entry.DryRun, entry.Skipped = c.Actor, spec, dryRun, nil
		entry.setPlan(plan)
		if slices.ContainsFunc(j.entries, func(other *jobEntry) bool { return other.State.Active() }) {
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
	const message = "the field is encrypted, and this node has no keys until it is online; " +
		"import the file then, or ignore the column"
	return &crm.Error{Code: crm.CodeOf(err), Op: "import", Item: field, Message: message, Err: err}
}

// update applies edit to a job, saves it, and wakes the scheduler.
func (j *Jobs) update(id int, key *crm.RequestKey, edit func(*jobEntry) error) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if job, done, err := j.replayLocked(key); done {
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
	j.recordIdempotencyKey(entry, key)
	if err := j.save(entry); err != nil {
		if !entry.running && entry.State != api.JobStopped { // a job can be canceled even if the disk is full
			*entry = original
		}
		return api.Job{}, err
	}
	j.notifyChanged()
	j.wakeScheduler()
	return cloneJob(&entry.Job), nil
}

// wakeScheduler wakes Run to look for a job.
func (j *Jobs) wakeScheduler() { signal(j.wake) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
