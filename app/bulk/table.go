package bulk

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/crashloop"
)

// A table holds the node's jobs in memory, and saves their state.
type table struct {
	cfg   *Config
	files *fileStore
	wake  chan struct{} // signaled when a job may be ready to run

	mu           sync.Mutex  // protects the fields below, and those of the entries
	entries      []*jobEntry // sorted by ID
	nextID       int         // ID of the next job to be created
	stateChanged chan struct{}
	reservations map[*reservation]bool // jobs that are being created
	locked       map[int]bool          // see lockJob
}

func newTable(cfg *Config, files *fileStore) *table {
	return &table{
		cfg:          cfg,
		files:        files,
		wake:         make(chan struct{}, 1),
		nextID:       1,
		stateChanged: make(chan struct{}),
		reservations: map[*reservation]bool{},
		locked:       map[int]bool{},
	}
}

// loadAll reads all jobs in Config.Dir. A job without job.json is an interrupted upload and is removed. An
// unreadable job is logged and skipped.
func (t *table) loadAll() error {
	dirs, err := os.ReadDir(t.cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, d := range dirs {
		id, err := strconv.Atoi(d.Name())
		if err != nil {
			continue
		}
		t.nextID = max(t.nextID, id+1)
		entry, err := t.files.loadJob(id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			if err := os.RemoveAll(t.files.path(id, "")); err != nil {
				return err
			}
		case err != nil:
			t.cfg.Logger.Error("skipping unreadable job", "job", id, "error", err)
		default:
			t.entries = append(t.entries, entry)
			if err := t.removeUnusedFiles(entry); err != nil {
				t.cfg.Logger.Error("the files of a finished job could not be cleaned up", "job", id, "error", err)
			}
		}
	}
	sortByID(t.entries)
	return nil
}

func sortByID(list []*jobEntry) {
	slices.SortFunc(list, func(a, b *jobEntry) int { return a.ID - b.ID })
}

func (t *table) find(id int) (*jobEntry, error) {
	i, found := slices.BinarySearchFunc(t.entries, id, func(entry *jobEntry, id int) int { return cmp.Compare(entry.ID, id) })
	if !found {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: strconv.Itoa(id), Message: "this node has no such job; run `tradepost job list` to see its jobs"}
	}
	return t.entries[i], nil
}

// lookup returns a job and its replication state, or zero values if there is no such job.
func (t *table) lookup(id int) (*jobEntry, replication) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if entry, err := t.find(id); err == nil {
		return entry, entry.replication
	}
	return nil, replication{}
}

// add saves a new job, whose files are already written, and adds it to the list. If an earlier or
// concurrent attempt of the request has created a job, add returns that job instead, and the caller must
// remove the new files.
func (t *table) add(entry *jobEntry, c app.Caller) (api.Job, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if existing, replayed, err := t.replayLocked(c.RequestKey()); replayed {
		if err == nil && existing.File.SHA256 != entry.File.SHA256 { // the request fingerprint does not cover the uploaded file
			return api.Job{}, app.KeyReusedError()
		}
		return existing, err
	}
	t.recordIdempotencyKey(entry, c.RequestKey())
	if err := t.save(entry); err != nil {
		return api.Job{}, err
	}
	t.entries = append(t.entries, entry)
	sortByID(t.entries)
	t.wakeScheduler()
	return cloneJob(&entry.Job), nil
}

// update applies edit to a job, saves it, and wakes the scheduler.
func (t *table) update(id int, key *crm.RequestKey, edit func(*jobEntry) error) (api.Job, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if job, done, err := t.replayLocked(key); done {
		return job, err
	}
	entry, err := t.find(id)
	if err != nil {
		return api.Job{}, err
	}
	original := *entry
	if err := edit(entry); err != nil {
		return api.Job{}, err
	}
	entry.UpdatedAt = t.cfg.Now().UTC()
	t.recordIdempotencyKey(entry, key)
	if err := t.save(entry); err != nil {
		if !entry.running && entry.State != api.JobStopped { // a job can be canceled even if the disk is full
			*entry = original
		}
		return api.Job{}, err
	}
	t.notifyChanged()
	t.wakeScheduler()
	return cloneJob(&entry.Job), nil
}

// save writes job.json.
func (t *table) save(entry *jobEntry) error {
	if t.cfg.Masters != nil && isQueued(&entry.Job) && !entry.IsCopy {
		entry.Version = jobfile.Version{Lease: max(entry.Version.Lease, 1), Saves: entry.Version.Saves + 1}
	}
	b, err := entry.encode()
	if err != nil {
		return err
	}
	return diskError("save job", t.cfg.WriteFileAtomic(t.files.path(entry.ID, jobfile.State), b))
}

// saveProgress saves a job after applying a change to its checkpoint.
func (t *table) saveProgress(ctx context.Context, entry *jobEntry, change func()) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	crashloop.Progress(ctx)
	return t.save(entry)
}

// markRewritten starts a generation of a job whose files are rewritten or truncated.
func (t *table) markRewritten(entry *jobEntry) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !entry.replicated() || entry.IsCopy {
		return nil
	}
	entry.startGeneration()
	return t.save(entry)
}

// notifyChanged wakes the callers that are waiting for a job. The caller must hold mu.
func (t *table) notifyChanged() {
	close(t.stateChanged)
	t.stateChanged = make(chan struct{})
}

// await waits until done returns true or ctx ends. The caller must hold mu, which is released while waiting.
func (t *table) await(ctx context.Context, done func() bool) error {
	for !done() {
		if err := ctx.Err(); err != nil {
			return err
		}
		changed := t.stateChanged
		t.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		t.mu.Lock()
	}
	return nil
}

// lockJob serializes the purge of a job with publishing, copying, adopting and discarding it. Those cannot use filesMu,
// because another job may be running.
func (t *table) lockJob(ctx context.Context, id int) (unlock func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.await(ctx, func() bool { return !t.locked[id] }); err != nil {
		return nil, err
	}
	t.locked[id] = true
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.locked, id)
		t.notifyChanged()
	}, nil
}

// wakeScheduler wakes Run to look for a job.
func (t *table) wakeScheduler() { signal(t.wake) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (t *table) remove(entry *jobEntry) error {
	if err := os.Remove(t.files.path(entry.ID, jobfile.State)); err != nil { // if the rest fails, loadAll removes the directory
		return diskError("remove job", err)
	}
	t.entries = deleteEntry(t.entries, entry)
	t.files.deleteBlob(entry.upload)
	return diskError("remove job", os.RemoveAll(filepath.Dir(t.files.path(entry.ID, jobfile.State))))
}

func deleteEntry(list []*jobEntry, entry *jobEntry) []*jobEntry {
	return slices.DeleteFunc(list, func(o *jobEntry) bool { return o == entry })
}

// removeExpired deletes the jobs that ended more than Config.Retention ago.
func (t *table) removeExpired() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, entry := range append([]*jobEntry(nil), t.entries...) {
		if t.isExpired(entry) && !entry.replicated() { // see cluster.maintain for the others
			if err := t.remove(entry); err != nil {
				t.cfg.Logger.Warn("an old job could not be removed", "job", entry.ID, "error", err)
			}
		}
	}
}

func (t *table) isExpired(entry *jobEntry) bool {
	return !entry.State.Unfinished() && t.cfg.Now().Sub(entry.UpdatedAt) > t.cfg.Retention
}

// removeUnusedFiles removes the files that a job no longer needs, so that customer data does not linger. A
// finished import keeps its edit log for an undo. An undone import does not.
func (t *table) removeUnusedFiles(entry *jobEntry) error {
	var names []string
	switch {
	case entry.Source.Exists():
		names = jobfile.DataFiles[:]
	case entry.State == api.JobDone && entry.Mass != nil:
		return t.files.shrinkMassPlan(entry.ID)
	case entry.State == api.JobDone && !entry.DryRun, entry.State == api.JobUndone: // an undo can be repeated
		names = []string{jobfile.Fixes, jobfile.TentativeResults}
	}
	for _, name := range names {
		if err := os.Remove(t.files.path(entry.ID, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if entry.replicated() {
		return nil // see cluster.maintain
	}
	return t.dropUnusedUpload(entry)
}

// dropUnusedUpload deletes the upload of a job that has finished. The caller must hold mu.
func (t *table) dropUnusedUpload(entry *jobEntry) error {
	if entry.isOpen() || !entry.hasUpload() {
		return nil
	}
	t.files.deleteBlob(entry.upload)
	entry.upload = blob.ID{}
	return t.save(entry)
}

// blobsInUse returns the blobs that the jobs refer to.
func (t *table) blobsInUse() (ids []blob.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, entry := range t.entries {
		if entry.Source.Exists() {
			ids = append(ids, entry.Source.Blobs()...)
		} else if entry.hasUpload() {
			ids = append(ids, entry.upload)
		}
	}
	return ids
}
