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
	j.table.mu.Lock()
	job, replayed, err = j.table.replayLocked(c.RequestKey())
	j.table.mu.Unlock()
	if replayed && err == nil && j.Holds(job.ID) { // the earlier attempt may have failed at this step
		err = j.acknowledge(ctx, job.ID)
	}
	return job, replayed, err
}

func (t *table) replayLocked(key *crm.RequestKey) (job api.Job, replayed bool, err error) {
	now := t.cfg.Now()
	if key == nil {
		return job, false, nil
	}
	for _, entry := range t.entries {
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
func (t *table) recordIdempotencyKey(entry *jobEntry, key *crm.RequestKey) {
	now := t.cfg.Now()
	entry.idempotencyKeys = slices.DeleteFunc(slices.Clone(entry.idempotencyKeys), func(used usedKey) bool { return !now.Before(used.Expires) })
	if key != nil {
		entry.idempotencyKeys = append(entry.idempotencyKeys, usedKey{*key, now.Add(crm.IdempotencyKeyTTL).UTC()})
	}
}
