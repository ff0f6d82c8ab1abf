package bulk

import (
	"context"
	"io"

	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// This file exposes internals to the tests that run a node. They are in package bulk_test, because package server
// imports this one.

const (
	EditLogFile, FailedRowsFile = editLogFile, failedRowsFile
	PreviewRows, MaxInvalidRows = previewRows, maxInvalidRows
	FileMagic                   = fileMagic
)

func (j *Jobs) Config() *Config                 { return &j.cfg }
func (j *Jobs) Planner() *planner               { return j.planner }
func (j *Jobs) Path(id int, name string) string { return j.files.path(id, name) }
func (j *Jobs) RemoveExpired()                  { j.table.removeExpired() }

func (j *Jobs) OpenFile(path string, flag int) (*encryptedFile, error) {
	return j.files.openFile(path, flag)
}

func (j *Jobs) ZipFailedRows(w io.Writer, id int, r io.Reader) error {
	return j.zipFailedRows(w, id, r)
}

func (p *planner) CheckEncryptionKeys(plan *importer.Plan) error { return p.checkEncryptionKeys(plan) }

// Wake makes the runner read the clock again.
func (j *Jobs) Wake() { j.table.wakeScheduler() }

func (j *Jobs) HasRunnable() bool {
	next, _ := j.runner.nextRunnable()
	return next != nil
}

// StartAfter plans an import, calls planned, and then queues the import.
func (j *Jobs) StartAfter(ctx context.Context, id int, spec api.ImportSpec, planned func()) error {
	plan, err := j.planner.plan(ctx, id, "ana", spec, nil)
	if err != nil {
		return err
	}
	planned()
	_, err = j.table.update(id, nil, func(entry *jobEntry) error {
		entry.State, entry.Spec = api.JobWaiting, spec
		entry.setPlan(plan)
		return nil
	})
	return err
}

// SetUpload saves a job with another file.
func (j *Jobs) SetUpload(id int, upload blob.ID) error {
	entry, _ := j.table.lookup(id)
	entry.upload = upload
	return j.table.save(entry)
}

// AwaitAttempts waits until n attempts of a job have ended.
func (j *Jobs) AwaitAttempts(ctx context.Context, id, n int) (api.Job, error) {
	entry, _ := j.table.lookup(id)
	j.table.mu.Lock()
	defer j.table.mu.Unlock()
	err := j.table.await(ctx, func() bool { return len(entry.Attempts) >= n })
	return cloneJob(&entry.Job), err
}
