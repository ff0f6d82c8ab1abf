package bulk

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/editlog"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/platform"
)

// A fileStore reads and writes the directories and blobs of jobs. Its callers coordinate their access to a job.
type fileStore struct{ cfg *Config }

func (fst *fileStore) path(id int, name string) string {
	return jobfile.Path(fst.cfg.Dir, id, name)
}

// openFile opens a job file like os.OpenFile. New files are encrypted if Config.Keys is set.
func (fst *fileStore) openFile(path string, flag int) (*jobfile.File, error) {
	return jobfile.Open(path, flag, fst.cfg.Keys)
}

// openForAppend truncates a job file to size bytes and opens it for appending.
func (fst *fileStore) openForAppend(path string, size int64) (*jobfile.File, error) {
	f, err := fst.openFile(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(size); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if _, err := f.Seek(size, io.SeekStart); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// openEditLog opens a job's edit log, and returns the edits after its checkpoint.
func (fst *fileStore) openEditLog(entry *jobEntry) (*editlog.Log, []importer.Edit, error) {
	return editlog.Open(fst.path(entry.ID, jobfile.EditLog), entry.EditLogBytes, fst.cfg.Keys)
}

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

// encode returns the content of job.json.
func (e *jobEntry) encode() ([]byte, error) {
	b, err := json.MarshalIndent(storedJob{stateVersion, e.Job, e.checkpoint, e.idempotencyKeys, e.replication, e.upload}, "", "  ")
	return append(b, '\n'), err
}

func (fst *fileStore) loadJob(id int) (*jobEntry, error) {
	b, err := os.ReadFile(fst.path(id, jobfile.State))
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

// makeDir durably creates a subdirectory of Config.Dir.
func (fst *fileStore) makeDir(path string) error {
	err := os.MkdirAll(path, 0o700)
	for _, dir := range []string{filepath.Dir(fst.cfg.Dir), fst.cfg.Dir} { // MkdirAll may have added an entry to either
		if err == nil {
			err = atomicfile.SyncDir(dir)
		}
	}
	return err
}

// checkFreeSpace returns a crm.CodeDiskFull error unless n more bytes leave Config.MinFreeBytes free.
func (fst *fileStore) checkFreeSpace(n int64) error {
	if free, err := platform.FreeBytes(fst.cfg.Dir); err != nil || free < fst.cfg.MinFreeBytes+n {
		message := fmt.Sprintf("the node's disk has %d MiB free, and an upload must leave %d MiB free",
			free>>20, fst.cfg.MinFreeBytes>>20)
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

const cleanupInterval = time.Hour
