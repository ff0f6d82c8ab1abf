package bulk

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/importer"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/store"
)

var errPausedForPurge = errors.New("paused for a purge")

// Purge goes through all jobs and removes the data of records that the node no longer holds. The running job is
// paused meanwhile. At a master, the error has code unavailable while the holder of a job cannot be reached.
func (j *Jobs) Purge(ctx context.Context) error {
	if err := j.purgeDirectories(ctx); err != nil || j.cluster == nil {
		return err
	}
	return j.cluster.purgeCopies(ctx)
}

func (j *Jobs) purgeDirectories(ctx context.Context) (errs error) {
	j.runner.whilePaused(func(list []*jobEntry) {
		for _, entry := range list {
			if err := j.purgeJob(ctx, entry.ID); !errors.Is(err, fs.ErrNotExist) { // or else the job was removed
				errs = errors.Join(errs, err)
			}
		}
	})
	return errs
}

func (j *Jobs) purgeJob(ctx context.Context, id int) error {
	unlock, err := j.table.lockJob(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	entry, r := j.table.lookup(id)
	if entry == nil || r.Source.Exists() {
		return nil
	}
	if r.IsCopy { // it may name records that this master has yet to apply
		if _, err := j.cluster.catchUp(ctx); err != nil {
			return err
		}
	}
	if err := j.purger.purgeFiles(ctx, entry); err != nil || r.IsCopy || !r.replicated() {
		return err
	}
	return j.cluster.publishLocked(ctx, entry, false)
}

// A purger removes from a job the data of records that the node no longer holds.
type purger struct {
	*env
	table *table
	files *fileStore
}

// purgeFiles purges a job's directory. The caller must have locked the job. A generation starts before each rewrite,
// so that the next snapshot replaces the old values even after a crash.
func (p *purger) purgeFiles(ctx context.Context, entry *jobEntry) error {
	if err := p.purgeSkippedList(ctx, entry); err != nil {
		return err
	}
	if entry.Mass != nil {
		return p.purgeMassPlan(ctx, entry)
	}
	if err := p.purgeFailedRows(ctx, entry); err != nil {
		return err
	}
	path := p.files.path(entry.ID, jobfile.EditLog)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	hasClusterKeys := p.cfg.CheckEncryption != nil && p.cfg.CheckEncryption() == nil
	l, _, err := p.files.openEditLog(entry)
	if hasClusterKeys && crm.CodeOf(err) == fieldcrypt.CodeNoKeys {
		return nil // nobody can read it: a process without the cluster's keys wrote it with a temporary key
	}
	if err != nil {
		return err
	}
	defer l.Close()
	purged := map[store.RecordKey]bool{}
	err = l.ForEachBlock(func(edits []importer.Edit, _ int64) error {
		return p.readLocal(ctx, func(rd *store.Reader) error {
			for _, e := range edits {
				if k := (store.RecordKey{Entity: e.Entity, ID: e.Record}); e.Changes != nil && !purged[k] {
					held, err := holdsRecord(rd, e.Entity, e.Record)
					if err != nil {
						return err
					}
					if !held {
						purged[k] = true
					}
				}
			}
			return nil
		})
	})
	if err != nil || len(purged) == 0 {
		return err
	}
	if err := p.table.markRewritten(entry); err != nil {
		return err
	}
	return l.RewriteWithout(purged)
}

// holdsRecord reports whether the record (or its survivor, after a merge) is on this node and was never erased.
// Only then may a job keep the record's previous values.
func holdsRecord(rd *store.Reader, e crm.EntityID, id crm.RecordID) (bool, error) {
	rec, err := rd.Record(e, id)
	if err == nil && (rec == nil || rec.Merged()) {
		rec, err = crm.Survivor(rd.Record, e, id)
	}
	return rec != nil && rec.ErasureRev() == 0, err
}

// purgedMessage replaces a message about a record that was purged.
const purgedMessage = "the record is no longer at this node"

// purgeSkippedList removes the title and reason from each entry of a job's Skipped list whose record the
// node no longer holds.
func (p *purger) purgeSkippedList(ctx context.Context, entry *jobEntry) error {
	p.table.mu.Lock()
	skipped := slices.Clone(entry.Skipped)
	p.table.mu.Unlock()
	changed := false
	err := p.readLocal(ctx, func(rd *store.Reader) error {
		for i, l := range skipped {
			id, err := crm.ParseRecordID(l.ID)
			e := rd.Schema().Entity(l.Entity)
			if err != nil || e == nil || l.Reason == purgedMessage {
				continue
			}
			held, err := holdsRecord(rd, e.ID, id)
			if err != nil {
				return err
			}
			if !held {
				skipped[i].Title, skipped[i].Reason, changed = "", purgedMessage, true
			}
		}
		return nil
	})
	if err != nil || !changed {
		return err
	}
	p.table.mu.Lock()
	defer p.table.mu.Unlock()
	if entry.Skipped = skipped; entry.replicated() {
		entry.startGeneration() // earlier segments have the list too
	}
	return p.table.save(entry)
}

// failedRowsErased replaces the message of a failed row, which may quote it.
const failedRowsErased = "the failed rows were deleted when a person was erased; import the file again to list them"

// purgeFailedRows deletes the failed rows of a finished import if a person was erased after its upload. The rows belong
// to no record and an erasure names no person, so a node cannot tell which of them to keep.
func (p *purger) purgeFailedRows(ctx context.Context, entry *jobEntry) error {
	erasedAt, err := p.lastRequestedErasure(ctx)
	if err != nil {
		return err
	}
	p.table.mu.Lock()
	defer p.table.mu.Unlock()
	finished := entry.State == api.JobDone || entry.State == api.JobUndone
	if !finished || !entry.HasFailedRows || erasedAt.Before(entry.CreatedAt.Truncate(time.Millisecond)) {
		return nil
	}
	if err := os.Remove(p.files.path(entry.ID, jobfile.FailedRows)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for i := range entry.Failures {
		entry.Failures[i].Error = failedRowsErased
	}
	if entry.HasFailedRows, entry.FailedRowsBytes = false, 0; entry.replicated() {
		entry.startGeneration()
	}
	err = p.table.save(entry)
	entry.HasFailedRows = err != nil // so that the next purge saves again
	return err
}

// lastRequestedErasure returns when a user last erased a person, or the zero time. Retention rules do not count.
func (p *purger) lastRequestedErasure(ctx context.Context) (last time.Time, err error) {
	err = p.readLocal(ctx, func(rd *store.Reader) error {
		for erasure, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityErasure)) {
			if err != nil {
				return err
			}
			at := erasure.Value(crm.ErasureRequestedAt).Time()
			if erasure.Value(crm.FieldCreatedBy).Str() != app.ClusterActor && at.After(last) {
				last = at
			}
		}
		return nil
	})
	return last, err
}
