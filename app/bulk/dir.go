package bulk

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// The files of a job.
const (
	stateFile            = "job.json"
	editLogFile          = "edits"
	failedRowsFile       = "failed.csv"
	tentativeResultsFile = "pending"
	fixesFile            = "fixes"
	massPlanFile         = "plan"
)

// stateVersion is the version of job.json.
const stateVersion = 1

// A storedJob is the content of job.json.
type storedJob struct {
	Version int `json:"version"`
	api.Job
	Progress    checkpoint  `json:"progress"`
	Keys        []usedKey   `json:"idempotency_keys,omitempty"`
	Replication replication `json:"replication,omitzero"`
	Upload      blob.ID     `json:"upload,omitzero"`
}

func asError(err error) (*crm.Error, bool) { return errors.AsType[*crm.Error](err) }

// save writes job.json.
func (j *Jobs) save(entry *jobEntry) error {
	if j.cluster != nil && entry.isQueued() && !entry.IsCopy {
		entry.Version = version{Lease: max(entry.Version.Lease, 1), Saves: entry.Version.Saves + 1}
	}
	b, err := entry.encode()
	if err != nil {
		return err
	}
	return diskError("save job", j.cfg.WriteFileAtomic(j.path(entry.ID, stateFile), b))
}

// encode returns the content of job.json.
func (e *jobEntry) encode() ([]byte, error) {
	b, err := json.MarshalIndent(storedJob{stateVersion, e.Job, e.checkpoint, e.idempotencyKeys, e.replication, e.upload}, "", "  ")
	return append(b, '\n'), err
}

// loadAll reads all jobs in Config.Dir. A job without job.json is an interrupted upload and is removed. An
// unreadable job is logged and skipped.
func (j *Jobs) loadAll() error {
	dirs, err := os.ReadDir(j.cfg.Dir)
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
		j.nextID = max(j.nextID, id+1)
		entry, err := j.loadJob(id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			if err := os.RemoveAll(j.path(id, "")); err != nil {
				return err
			}
		case err != nil:
			j.cfg.Logger.Error("skipping unreadable job", "job", id, "error", err)
		default:
			j.entries = append(j.entries, entry)
			if err := j.removeUnusedFiles(entry); err != nil {
				j.cfg.Logger.Error("the files of a finished job could not be cleaned up", "job", id, "error", err)
			}
		}
	}
	sortByID(j.entries)
	return nil
}

// removeUnusedFiles removes the files that a job no longer needs, so that customer data does not linger. A
// finished import keeps its edit log for an undo. An undone import does not.
func (j *Jobs) removeUnusedFiles(entry *jobEntry) error {
	var names []string
	switch {
	case entry.Source.exists():
		names = dataFiles[:]
	case entry.State == api.JobDone && entry.Mass != nil:
		return j.shrinkMassPlan(entry.ID)
	case entry.State == api.JobDone && !entry.DryRun:
		names = []string{fixesFile, tentativeResultsFile}
	case entry.State == api.JobUndone:
		names = []string{fixesFile, tentativeResultsFile, editLogFile}
	}
	for _, name := range names {
		if err := os.Remove(j.path(entry.ID, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if entry.replicated() {
		return nil // see cluster.maintain
	}
	return j.dropUnusedUpload(entry)
}

func (j *Jobs) loadJob(id int) (*jobEntry, error) {
	b, err := os.ReadFile(j.path(id, stateFile))
	if err != nil {
		return nil, err
	}
	return decodeJob(b)
}

func decodeJob(b []byte) (*jobEntry, error) {
	var s storedJob
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, err
	}
	if s.Version != stateVersion {
		return nil, fmt.Errorf("unsupported job version %d, want %d", s.Version, stateVersion)
	}
	return &jobEntry{Job: s.Job, checkpoint: s.Progress, idempotencyKeys: s.Keys, replication: s.Replication, upload: s.Upload}, nil
}

// Upload stores a file as a new job. It rejects a file that has an unsupported type, is too large,
// exceeds the caller's quota, or would fill the node's data disk.
func (j *Jobs) Upload(ctx context.Context, name string, c app.Caller, r io.Reader) (api.Job, error) {
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	if name == "" || len(name) > 255 {
		return api.Job{}, &crm.Error{Code: crm.CodeInvalid, Op: "upload", Item: "name", Message: "a file name is required, such as customers.csv"}
	}
	body := bufio.NewReaderSize(r, importer.HeadBytes)
	head, _ := body.Peek(importer.HeadBytes) // storeUpload will get the same read error and report it
	file := api.JobFile{Name: name, Archive: importer.IsArchive(name, head)}
	if err := importer.CheckFileType(name, head); err != nil && !file.Archive {
		return api.Job{}, err
	}
	release := func() {}
	defer func() { release() }()
	job := api.Job{State: api.JobUploaded, Actor: c.Actor, File: file}
	return j.create(ctx, "upload", c, job, func(entry *jobEntry, reserved *reservation) error {
		owner := blobOwner(entry.Timeline, entry.ID, 0)
		release = j.blobs().Hold(owner)
		return j.storeUpload(ctx, entry, owner, quotaReader{body, j, reserved})
	})
}

// create allocates a job's id and directory, calls writeFiles to write its files, and adds it to the list.
// op names the operation in errors. The error has CodeQuota if the caller has too many open jobs.
func (j *Jobs) create(ctx context.Context, op string, c app.Caller, job api.Job, writeFiles func(*jobEntry, *reservation) error) (api.Job, error) {
	j.mu.Lock()
	if _, replayed, _ := j.replayLocked(c.RequestKey()); !replayed { // a retry adds no job
		if err := j.checkOpenJobs(c.Actor); err != nil {
			j.mu.Unlock()
			return api.Job{}, err
		}
	}
	id, reserved := j.nextID, &reservation{actor: c.Actor}
	j.nextID++
	j.reservations[reserved] = true
	j.mu.Unlock()
	defer func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.reservations, reserved)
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
	err := j.makeDir(j.path(id, ""))
	if err == nil {
		err = writeFiles(entry, reserved)
	}
	var added api.Job
	if err == nil {
		added, err = j.add(entry, c)
	}
	if added.ID != id {
		j.deleteBlob(entry.upload)
		return added, errors.Join(diskError(op, err), os.RemoveAll(j.path(id, "")))
	}
	return added, nil
}

// makeDir durably creates a subdirectory of Config.Dir.
func (j *Jobs) makeDir(path string) error {
	err := os.MkdirAll(path, 0o700)
	for _, dir := range []string{filepath.Dir(j.cfg.Dir), j.cfg.Dir} { // MkdirAll may have added an entry to either
		if err == nil {
			err = atomicfile.SyncDir(dir)
		}
	}
	return err
}

// checkFreeSpace returns a crm.CodeDiskFull error unless n more bytes leave Config.MinFreeBytes free.
func (j *Jobs) checkFreeSpace(n int64) error {
	if free, err := platform.FreeBytes(j.cfg.Dir); err != nil || free < j.cfg.MinFreeBytes+n {
		message := fmt.Sprintf("the node's disk has %d MiB free, and an upload must leave %d MiB free",
			free>>20, j.cfg.MinFreeBytes>>20)
		return errors.Join(err, &crm.Error{Code: crm.CodeDiskFull, Message: message})
	}
	return nil
}

// diskError wraps an error from a job's files in a crm.Error.
func diskError(op string, err error) error {
	if err == nil {
		return nil
	}
	if _, ok := asError(err); ok {
		return err
	}
	code := crm.CodeInternal
	if platform.IsDiskFull(err) {
		code = crm.CodeDiskFull
	}
	return &crm.Error{Code: code, Op: op, Message: "cannot read or write the job's files", Err: err}
}

// FailedRows opens the file of failed rows, which may still be growing. For a mass update, it calls
// disclose to format each record id, so that the caller can record the disclosure in the audit log.
func (j *Jobs) FailedRows(ctx context.Context, id int, disclose func(entity string, id crm.RecordID) string) (io.ReadCloser, error) {
	job, err := j.Get(ctx, id, 0)
	if err != nil {
		return nil, err
	}
	if !job.HasFailedRows {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: "job " + strconv.Itoa(id), Message: "the job has no failed rows"}
	}
	if job.Mass != nil {
		return j.massUpdateFailedRows(ctx, id, disclose)
	}
	return j.readFile(ctx, id, failedRowsFile)
}

// readFile opens a file of a job or of a copy for reading.
func (j *Jobs) readFile(ctx context.Context, id int, name string) (io.ReadCloser, error) {
	if _, r := j.lookup(id); r.Source.exists() {
		return j.openSnapshotFile(ctx, r.Source, name)
	}
	return j.openFile(j.path(id, name), os.O_RDONLY)
}

func (j *Jobs) remove(entry *jobEntry) error {
	if err := os.Remove(j.path(entry.ID, stateFile)); err != nil { // if the rest fails, loadAll removes the directory
		return diskError("remove job", err)
	}
	j.entries = deleteEntry(j.entries, entry)
	j.deleteBlob(entry.upload)
	return diskError("remove job", os.RemoveAll(filepath.Dir(j.path(entry.ID, stateFile))))
}

// removeExpired deletes the jobs that ended more than Config.Retention ago.
func (j *Jobs) removeExpired() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, entry := range append([]*jobEntry(nil), j.entries...) {
		if j.isExpired(entry) && !entry.replicated() { // see cluster.maintain for the others
			if err := j.remove(entry); err != nil {
				j.cfg.Logger.Warn("an old job could not be removed", "job", entry.ID, "error", err)
			}
		}
	}
}

func (j *Jobs) isExpired(entry *jobEntry) bool {
	return !entry.State.Unfinished() && j.cfg.Now().Sub(entry.UpdatedAt) > j.cfg.Retention
}

const cleanupInterval = time.Hour
