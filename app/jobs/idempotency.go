package jobs

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A usedKey is the idempotency key of a request that created or started a job. It is stored in
// job.json, so it becomes durable together with the state that the request led to.
type usedKey struct {
	crm.RequestKey
	Expires time.Time
}

// replay returns the job that an earlier attempt of the caller's request created or started, as it
// is now. If done is set, the request must end with these results.
func (j *Jobs) replay(c app.Caller) (job api.Job, done bool, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.replayLocked(c)
}

func (j *Jobs) replayLocked(c app.Caller) (job api.Job, done bool, err error) {
	key, now := c.RequestKey(), j.cfg.Now()
	if key == nil {
		return job, false, nil
	}
	for _, w := range j.list {
		for _, used := range w.keys {
			if used.ID != key.ID || !now.Before(used.Expires) {
				continue
			}
			if used.Fingerprint != key.Fingerprint {
				return job, true, app.KeyReused()
			}
			return cloneJob(&w.Job), true, nil
		}
	}
	return job, false, nil
}

// remember adds the caller's key to a job that is about to be saved, and drops its expired keys.
func (j *Jobs) remember(w *work, c app.Caller) {
	now := j.cfg.Now()
	w.keys = slices.DeleteFunc(slices.Clone(w.keys), func(used usedKey) bool { return !now.Before(used.Expires) })
	if key := c.RequestKey(); key != nil {
		w.keys = append(w.keys, usedKey{*key, now.Add(crm.KeyTTL).UTC()})
	}
}

// add saves and lists a new job whose files are written. If an earlier or concurrent attempt of the
// request has created one, add returns that instead, and the caller must remove the files.
func (j *Jobs) add(w *work, c app.Caller) (api.Job, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if first, done, err := j.replayLocked(c); done {
		if err == nil && first.File.SHA256 != w.File.SHA256 { // the fingerprint omits an uploaded file
			return api.Job{}, app.KeyReused()
		}
		return first, err
	}
	j.remember(w, c)
	if err := j.save(w); err != nil {
		return api.Job{}, err
	}
	j.list = append(j.list, w)
	sortByID(j.list)
	j.nudge()
	return cloneJob(&w.Job), nil
}
