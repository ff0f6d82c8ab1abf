package bulk

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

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

// A fileStore reads and writes the directories and blobs of jobs. Its callers coordinate their access to a job.
type fileStore struct{ cfg *Config }

func (fst *fileStore) path(id int, name string) string {
	return filepath.Join(fst.cfg.Dir, strconv.Itoa(id), name)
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
	b, err := os.ReadFile(fst.path(id, stateFile))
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
