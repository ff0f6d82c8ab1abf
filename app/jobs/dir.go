package jobs

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// The files of a job.
const (
	stateName   = "job.json"
	fileName    = "file"
	editsName   = "edits"
	failedName  = "failed.csv"
	pendingName = "pending"
	fixesName   = "fixes"
	planName    = "plan"
)

// stateVersion is the version of job.json.
const stateVersion = 1

// A state is the content of job.json.
type state struct {
	Version int `json:"version"`
	api.Job
	Place place     `json:"place"`
	Keys  []usedKey `json:"idempotency_keys,omitempty"`
}

func asError(err error) (*crm.Error, bool) { return errors.AsType[*crm.Error](err) }

// save writes job.json.
func (j *Jobs) save(w *work) error {
	job := w.Job
	if job.Found != nil { // of which the cells are shown, and not kept
		found := *job.Found
		found.Columns = slices.Clone(found.Columns)
		for i := range found.Columns {
			found.Columns[i].Sample = ""
		}
		job.Found = &found
	}
	b, err := json.MarshalIndent(state{stateVersion, job, w.place, w.keys}, "", "  ")
	if err != nil {
		return err
	}
	return ofDisk("keep job", j.cfg.Replace(j.path(w.ID, stateName), append(b, '\n')))
}

// load reads what the directory holds. A job whose job.json is missing is an upload that
// broke off, and is removed; one that cannot be read is left alone and logged.
func (j *Jobs) load() error {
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
		j.next = max(j.next, id+1)
		w, err := j.read(id)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			if err := os.RemoveAll(j.path(id, "")); err != nil {
				return err
			}
		case err != nil:
			j.cfg.Logger.Error("a job cannot be read and is left out", "job", id, "error", err)
		default:
			j.list = append(j.list, w)
			if err := j.shed(w); err != nil {
				j.cfg.Logger.Error("the files of a finished job could not be cleaned up", "job", id, "error", err)
			}
		}
	}
	sortByID(j.list)
	return nil
}

// shed removes the files that a job needs no more: nobody's data should lie about. Once the
// rows are in, an undo needs edits, and what was taken back needs neither.
func (j *Jobs) shed(w *work) error {
	var names []string
	switch {
	case w.State == api.JobDone && w.Mass != nil:
		return j.shrinkPlan(w.ID)
	case w.State == api.JobDone && !w.DryRun:
		names = []string{fileName, fixesName, pendingName}
	case w.State == api.JobUndone:
		names = []string{fileName, fixesName, pendingName, editsName}
	}
	for _, name := range names {
		if err := os.Remove(j.path(w.ID, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (j *Jobs) read(id int) (*work, error) {
	b, err := os.ReadFile(j.path(id, stateName))
	if err != nil {
		return nil, err
	}
	var s state
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, err
	}
	if s.Version != stateVersion {
		return nil, fmt.Errorf("version %d is not %d", s.Version, stateVersion)
	}
	return &work{Job: s.Job, place: s.Place, keys: s.Keys}, nil
}

// Upload takes a file. It is refused if it holds no table, cards or calendar, is too large, or would
// fill the disk on which the node keeps its records.
func (j *Jobs) Upload(ctx context.Context, name string, c app.Caller, r io.Reader) (api.Job, error) {
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	if name == "" || len(name) > 255 {
		return api.Job{}, &crm.Error{Code: crm.CodeInvalid, Op: "upload", Item: "name", Message: "want the name of the file, such as customers.csv"}
	}
	body := bufio.NewReaderSize(r, importer.HeadBytes)
	head, _ := body.Peek(importer.HeadBytes) // an error comes again when the file is taken
	if err := importer.Judge(name, head); err != nil {
		return api.Job{}, err
	}
	return j.create("upload", c, api.Job{State: api.JobUploaded, Actor: c.Actor, File: api.JobFile{Name: name}}, func(job *api.Job) error { return j.take(ctx, job, body) })
}

// create gives a job its id and directory, has fill write its files, and adds it to the list.
func (j *Jobs) create(op string, c app.Caller, job api.Job, fill func(*api.Job) error) (api.Job, error) {
	j.mu.Lock()
	id := j.next
	j.next++
	j.mu.Unlock()
	now := j.cfg.Now().UTC()
	job.ID, job.Created, job.Changed = id, now, now
	w := &work{Job: job}
	err := os.MkdirAll(j.path(id, ""), 0o700)
	for _, dir := range []string{filepath.Dir(j.cfg.Dir), j.cfg.Dir} { // in which a name is new
		if err == nil {
			err = atomicfile.SyncDir(dir)
		}
	}
	if err == nil {
		err = fill(&w.Job)
	}
	var added api.Job
	if err == nil {
		added, err = j.add(w, c)
	}
	if added.ID != id {
		return added, errors.Join(ofDisk(op, err), os.RemoveAll(j.path(id, "")))
	}
	return added, nil
}

// spaceStep is after how many bytes of an upload the free space is looked at again.
const spaceStep = 64 << 20

// take writes the file of a job.
func (j *Jobs) take(ctx context.Context, job *api.Job, r io.Reader) (err error) {
	f, err := j.open(j.path(job.ID, fileName), os.O_CREATE|os.O_EXCL|os.O_RDWR)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	h := sha256.New()
	for to := io.MultiWriter(f, h); ; {
		if free, err := FreeBytes(j.cfg.Dir); err != nil || free < j.cfg.MinFree+spaceStep {
			return errors.Join(err, &crm.Error{Code: crm.CodeDiskFull, Message: fmt.Sprintf("the node's disk has %d MiB left, and an upload leaves %d free", free>>20, j.cfg.MinFree>>20)})
		}
		n, err := io.CopyN(to, r, spaceStep)
		if job.File.Bytes += n; job.File.Bytes > j.cfg.MaxFile {
			return &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("the file has more than %d MiB; import it in parts", j.cfg.MaxFile>>20)}
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	job.File.SHA256 = hex.EncodeToString(h.Sum(nil))
	return f.Sync()
}

// ofDisk gives an error of the job's files a code.
func ofDisk(op string, err error) error {
	if err == nil {
		return nil
	}
	if _, ok := asError(err); ok {
		return err
	}
	code := crm.CodeInternal
	if isFull(err) {
		code = crm.CodeDiskFull
	}
	return &crm.Error{Code: code, Op: op, Message: "a file of the job cannot be written or read", Err: err}
}

// Rejected opens the file of the rows that failed, as far as it is written. For a mass update it
// calls disclose with each record that the file names, to get its id as text.
func (j *Jobs) Rejected(id int, disclose func(crm.RecordID) string) (io.ReadCloser, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	w, err := j.find(id)
	if err != nil {
		return nil, err
	}
	if !w.Failed {
		return nil, &crm.Error{Code: crm.CodeNotFound, Item: "job " + strconv.Itoa(id), Message: "no row of it has failed"}
	}
	if w.Mass != nil {
		return j.massProblems(id, disclose)
	}
	return j.open(j.path(id, failedName), os.O_RDONLY)
}

// Remove forgets a job that does not run, with its files.
func (j *Jobs) Remove(id int) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	w, err := j.find(id)
	if err != nil {
		return err
	}
	if w.State.Unfinished() {
		return misfit(w, "the job goes on; cancel it first")
	}
	return j.remove(w)
}

func (j *Jobs) remove(w *work) error {
	if err := os.Remove(j.path(w.ID, stateName)); err != nil { // what is left without it is cleaned by load
		return ofDisk("remove job", err)
	}
	j.list = without(j.list, w)
	return ofDisk("remove job", os.RemoveAll(filepath.Dir(j.path(w.ID, stateName))))
}

// clean forgets the jobs that ended long ago.
func (j *Jobs) clean() {
	j.mu.Lock()
	defer j.mu.Unlock()
	old := j.cfg.Now().Add(-j.cfg.Keep)
	for _, w := range append([]*work(nil), j.list...) {
		if !w.State.Unfinished() && w.Changed.Before(old) {
			if err := j.remove(w); err != nil {
				j.cfg.Logger.Warn("an old job could not be removed", "job", w.ID, "error", err)
			}
		}
	}
}

const cleanEvery = time.Hour
