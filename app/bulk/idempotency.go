package bulk

import (
	"context"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A usedKey is the idempotency key of a request that created or started a job. It is stored in job.json, so it
// becomes durable together with the request's changes to the job.
type usedKey struct {
	crm.RequestKey
	Expires time.Time
}

// replay returns the current state of the job that an earlier attempt of the caller's request created or
// started. If replayed is true, the caller must return job and err without executing the request again.
func (j *Jobs) replay(ctx context.Context, c app.Caller) (job api.Job, replayed bool, err error) {
	if c.RequestKey() != nil {
		if err := j.cluster.copyNewJobs(ctx); err != nil {
			return job, true, err
		}
	}
	j.mu.Lock()
	job, replayed, err = j.replayLocked(c.RequestKey())
	j.mu.Unlock()
	if replayed && err == nil && j.Holds(job.ID) { // the earlier attempt may have failed at this step
		err = j.acknowledge(ctx, job.ID)
	}
	return job, replayed, err
}

func (j *Jobs) replayLocked(key *crm.RequestKey) (job api.Job, replayed bool, err error) {
	now := j.cfg.Now()
	if key == nil {
		return job, false, nil
	}
	for _, entry := range j.entries {
		for _, used := range entry.idempotencyKeys {
			if used.ID != key.ID || !now.Before(used.Expires) {
				continue
			}
			if used.Fingerprint != key.Fingerprint {
				return job, true, app.KeyReusedError()
			}
			return cloneJob(&entry.Job), true, nil
		}
	}
	return job, false, nil
}

// recordIdempotencyKey adds the caller's key to a job that is about to be saved, and drops its expired keys.
func (j *Jobs) recordIdempotencyKey(entry *jobEntry, key *crm.RequestKey) {
	now := j.cfg.Now()
	entry.idempotencyKeys = slices.DeleteFunc(slices.Clone(entry.idempotencyKeys), func(used usedKey) bool { return !now.Before(used.Expires) })
	if key != nil {
		entry.idempotencyKeys = append(entry.idempotencyKeys, usedKey{*key, now.Add(crm.IdempotencyKeyTTL).UTC()})
	}
}

// add saves a new job, whose files are already written, and adds it to the list. If an earlier or
// concurrent attempt of the request has created a job, add returns that job instead, and the caller must
// remove the new files.
func (j *Jobs) add(entry *jobEntry, c app.Caller) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if existing, replayed, err := j.replayLocked(c.RequestKey()); replayed {
		if err == nil && existing.File.SHA256 != entry.File.SHA256 { // the request fingerprint does not cover the uploaded file
			return api.Job{}, app.KeyReusedError()
		}
		return existing, err
	}
	j.recordIdempotencyKey(entry, c.RequestKey())
	if err := j.save(entry); err != nil {
		return api.Job{}, err
	}
	j.entries = append(j.entries, entry)
	sortByID(j.entries)
	j.wakeScheduler()
	return cloneJob(&entry.Job), nil
}
