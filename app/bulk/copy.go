package bulk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// refreshTimeout limits how long a request waits for a newer copy of a job that this master already has.
const refreshTimeout = 2 * time.Second

// A replication is the part of job.json that only masters use.
type replication struct {
	Version jobfile.Version `json:"version"`
	// Generation changes when a file is rewritten or truncated. Within one generation, files only grow.
	Generation jobfile.Version `json:"generation"`
	IsCopy     bool            `json:"copy"` // this master does not hold the job
	// Source has the files of a copy. It is zero if the directory has them, because this master was the last holder.
	Source jobfile.Snapshot `json:"source,omitzero"`

	Timeline  uint64 `json:"timeline"`            // in which the files were written
	Abandoned bool   `json:"abandoned,omitempty"` // a restore has invalidated the checkpoint
}

func (r *replication) replicated() bool { return r.Version.Lease > 0 }

// isBehind reports whether s is newer than what this master has.
func (r *replication) isBehind(s jobfile.Snapshot) bool {
	if r.Source.Exists() {
		return s.Exists() && (r.Source.Timeline != s.Timeline || r.Source.Number < s.Number)
	}
	return s.Exists() && r.Version.Lease < s.Version.Lease
}

// startGeneration keeps the next snapshot from reusing segments. Save the job before releasing table.mu.
func (r *replication) startGeneration() {
	r.Generation = jobfile.Version{Lease: r.Version.Lease, Saves: r.Version.Saves + 1}
}

// updateCopy replaces this master's copy of a job with the snapshot in the job's record, if that is newer.
func (c *cluster) updateCopy(ctx context.Context, id int) error {
	_, s, err := c.jobRecord(ctx, id)
	if _, r := c.table.lookup(id); err != nil || !r.isBehind(s) {
		return err
	}
	next, err := c.files.readSnapshot(ctx, s)
	if err != nil {
		return err
	}
	unlock, err := c.releaseAndLock(ctx, id, s.Version.Lease)
	if err != nil {
		return err
	}
	defer unlock()
	_, current, err := c.jobRecord(ctx, id) // the job may have been removed meanwhile
	if _, r := c.table.lookup(id); err != nil || !current.Exists() || !r.isBehind(s) {
		return err
	}
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	if err := c.files.makeDir(c.files.path(id, "")); err != nil {
		return diskError("copy job", err)
	}
	if err := c.table.save(next); err != nil {
		return err
	}
	c.table.entries = append(slices.DeleteFunc(c.table.entries, func(e *jobEntry) bool { return e.ID == id }), next)
	sortByID(c.table.entries)
	c.table.nextID = max(c.table.nextID, id+1)
	c.table.notifyChanged()
	if !next.State.Active() {
		c.collectNeeded.Store(true)
	}
	return c.table.removeUnusedFiles(next)
}

// refresh updates the copy of a job for a request. It returns an error only if there is no earlier copy to use.
func (c *cluster) refresh(ctx context.Context, id int) error {
	if c == nil {
		return nil
	}
	if entry, _ := c.table.lookup(id); entry == nil {
		return c.updateCopy(ctx, id)
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	_ = c.updateCopy(ctx, id) // followJobs tries again and logs the error
	return nil
}

// copyNewJobs copies the jobs that this master has only a record of, so that it knows their idempotency keys.
func (c *cluster) copyNewJobs(ctx context.Context) error {
	if c == nil {
		return nil
	}
	q, err := c.readQueue(ctx)
	for id, rec := range q.records {
		if entry, _ := c.table.lookup(id); err == nil && entry == nil && leaseOf(rec).Node != 0 {
			err = c.updateCopy(ctx, id)
		}
	}
	return err
}

// fetchBlobs downloads the blobs of a copy that this master lacks.
func (c *cluster) fetchBlobs(ctx context.Context, s jobfile.Snapshot) error {
	for _, id := range s.Blobs() {
		if !c.files.blobs().IsLocal(id) {
			if err := c.files.checkFreeSpace(id.Size); err != nil {
				return err
			}
			if err := c.files.blobs().Fetch(ctx, id); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *cluster) retainedBlobs(ctx context.Context) (ids []blob.ID, err error) {
	q, err := c.readQueue(ctx)
	if err != nil {
		return nil, err
	}
	for _, rec := range q.records {
		ids = append(ids, snapshotOf(rec, q.timeline).Blobs()...)
	}
	return append(ids, c.table.blobsInUse()...), nil
}

// collect deletes the blobs of removed jobs and replaced snapshots. They have personal data, so they do not wait for
// the store's own collection. A blob with a higher number than its job's snapshot is about to be published.
func (c *cluster) collect(ctx context.Context) (errs error) {
	pos, err := c.position(ctx)
	if err != nil {
		return err
	}
	for info, err := range c.files.blobs().Store().List(ctx) {
		if err != nil {
			return err
		}
		id, number, ok := parseBlobOwner(pos.Timeline, info.ID.Owner)
		if !ok {
			continue
		}
		rec, s, err := c.jobRecord(ctx, id)
		replaced := number <= s.Number && (number > 0 || s.Exists()) && !slices.Contains(s.Blobs(), info.ID)
		if rec != nil && (rec.Deleted || replaced) {
			err = c.files.blobs().Delete(ctx, info.ID)
		}
		errs = errors.Join(errs, err)
	}
	return errs
}

// purgeCopies has each holder purge its jobs and publish new snapshots, and then deletes the old ones.
func (c *cluster) purgeCopies(ctx context.Context) error {
	q, err := c.readQueue(ctx)
	if err != nil {
		return err
	}
	purged := map[crm.NodeID]bool{c.self: true}
	for _, id := range c.jobNumbers(q) {
		_, r := c.table.lookup(id)
		holder, s := leaseOf(q.records[id]).Node, snapshotOf(q.records[id], q.timeline)
		if !s.Exists() && !r.Source.Exists() {
			continue
		}
		if holder == 0 {
			return &crm.Error{Code: crm.CodeUnavailable, Item: fmt.Sprint("job ", id), Message: fmt.Sprintf(
				"no master has all files of the job, so it cannot be purged; start its master, or run `tradepost job remove %d`", id)}
		}
		if !purged[holder] {
			if _, err := c.ask(ctx, holder, request{Job: id, Command: command{Verb: verbPurge}}); err != nil {
				return err
			}
			purged[holder] = true
		}
		if _, err := c.catchUp(ctx); err != nil {
			return err
		}
		rec, s, err := c.jobRecord(ctx, id)
		if err == nil && s.Exists() && (s.Version.Lease != leaseOf(rec).Number || leaseOf(rec).Node != holder) {
			err = errLeaseLost // the snapshot is not from the master that has purged its jobs
		}
		if err := errors.Join(err, c.updateCopy(ctx, id)); err != nil {
			return err
		}
	}
	return errors.Join(c.collect(ctx), c.collectEarlierTimelines(ctx))
}

// collectEarlierTimelines deletes the blobs from before a restore that no job uses. It leaves a bucket alone, because
// the original cluster may still be running.
func (c *cluster) collectEarlierTimelines(ctx context.Context) error {
	var lineage crm.Lineage
	err := c.readLocal(ctx, func(rd *store.Reader) (err error) {
		lineage, err = rd.Lineage()
		return err
	})
	if _, shared := c.files.blobs().Store().(blobsync.SharedStore); err != nil || shared || len(lineage.Forks) == 0 {
		return err
	}
	retained, err := c.retainedBlobs(ctx)
	if err != nil {
		return err
	}
	for info, err := range c.files.blobs().Store().List(ctx) {
		for _, fork := range lineage.Forks {
			if _, _, ok := parseBlobOwner(fork.Timeline, info.ID.Owner); ok && !slices.Contains(retained, info.ID) {
				err = c.files.blobs().Delete(ctx, info.ID)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
