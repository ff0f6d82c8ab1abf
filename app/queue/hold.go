package queue

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

const (
	// maxHold is how long a job waits for the edits of replicas.
	maxHold = 24 * time.Hour
	// heldReloadInterval is how soon a master notices a job that another one held during a failover.
	heldReloadInterval = time.Minute
)

// Sources selects the replicas whose edits could make a job unnecessary. Each field is optional.
type Sources struct {
	Node      crm.NodeID      // where the edit was made that led to the job
	Territory crm.TerritoryID // all replicas that hold it
	// Offline also waits for those that have not been in contact since the job came due.
	Offline bool
}

// A hold makes a job wait for the edits of one replica at a time.
type hold struct {
	Node    crm.NodeID `json:"node"`
	Site    string     `json:"site"`
	Rev     crm.Rev    `json:"rev"`              // edits that replicas report after it are not awaited
	Contact time.Time  `json:"contact,omitzero"` // the replica must have been in contact since then
	Since   time.Time  `json:"since"`
	Skipped bool       `json:"skipped,omitempty"` // an administrator has ended it
}

// waitsFor reports whether edits of the replica are missing. A replica that had been silent for maxHold when the hold
// began is merely offline, even if it was uploading.
func (h hold) waitsFor(o syncserver.Outbox) bool {
	isUploading := h.Since.Sub(time.UnixMilli(o.HeardMillis)) < maxHold
	return isUploading && !o.Covers(h.Rev) || o.LastContact.Before(h.Contact)
}

func (h hold) deadline() time.Time { return h.Since.Add(maxHold) }

func (h hold) values() Values {
	return Values{
		crm.JobHold: crm.TextValue(string(JSON(h))),
		crm.JobHeld: crm.BoolValue(true),
		crm.JobTime: crm.InstantValue(h.deadline()),
	}
}

// HasHold reports whether the job waits for a replica, or has not continued since it did.
func (j Job) HasHold() bool { return !j.Value(crm.JobHold).IsNull() }

func (j Job) isHeld() bool { return !j.Deleted && j.Value(crm.JobHeld).Bool() }

func (j Job) hold() (h hold) {
	_ = json.Unmarshal([]byte(j.Value(crm.JobHold).Str()), &h) // empty if the job has not waited
	return h
}

// AwaitEdits ends the attempt, and returns true, if the replicas have edits that have not arrived. The job runs again
// when they have. Call it before reading the records that the job acts on. After 24 hours, it alerts the admins and
// returns false.
func (a *Attempt) AwaitEdits(ctx context.Context, from Sources) (held bool, err error) {
	h, now := a.hold(), a.Call.App.Now()
	if h.Skipped || from.Territory == 0 && (from.Node == 0 || from.Node == a.Call.App.Env().Self) {
		return false, nil
	}
	if h.Since.IsZero() {
		if h, err = a.newHold(ctx, from, now); err != nil {
			return false, err
		}
	}
	outboxes, err := a.masters.Outboxes(from.Node, from.Territory)
	i := slices.IndexFunc(outboxes, h.waitsFor)
	if err != nil || i < 0 {
		return false, err
	}
	if h.Node, h.Site = outboxes[i].Node, outboxes[i].Site; now.Before(h.deadline()) {
		return true, a.End(ctx, Result{hold: &h})
	}
	a.Call.App.AlertFailing("background jobs waited 24 hours for the edits of the site " + h.Site +
		", and then ran without them. Reconnect its node, or remove the node if it is lost")
	return false, nil
}

func (a *Attempt) newHold(ctx context.Context, from Sources, now time.Time) (hold, error) {
	h := hold{Since: now.UTC().Truncate(time.Millisecond)}
	if from.Offline { // the job may be long overdue, such as after a pause
		times := []time.Time{a.Value(crm.JobTime).Time(), h.Since.Add(-syncserver.UnreachableAfter)}
		h.Contact = slices.MaxFunc(times, time.Time.Compare)
	}
	err := Read(ctx, a.Call, func(rd *store.Reader) error {
		end, err := rd.Events().End()
		h.Rev = end.Rev
		return err
	})
	return h, err
}

// heldJobs caches the holds, so that a poll reads no job while a branch stays offline.
type heldJobs struct {
	holds  map[crm.RecordID]hold
	loaded time.Time
}

func (hj *heldJobs) add(j Job) {
	if hj.holds != nil && j.isHeld() {
		hj.holds[j.ID] = j.hold()
	}
}

func (hj *heldJobs) load(rd *store.Reader) error {
	hj.holds = map[crm.RecordID]hold{}
	e := rd.Schema().EntityByID(crm.EntityQueuedJob)
	for r, err := range rd.Having(e, e.FieldByID(crm.JobHeld), crm.BoolValue(true)) {
		if err != nil {
			return err
		}
		hj.add(Job{r})
	}
	return nil
}

// ready returns the jobs whose replica has delivered its edits or has been removed, oldest first.
func (hj *heldJobs) ready(masters Masters) (ids []crm.RecordID, err error) {
	outboxes := map[crm.NodeID][]syncserver.Outbox{}
	for id, h := range hj.holds {
		if _, known := outboxes[h.Node]; !known {
			if outboxes[h.Node], err = masters.Outboxes(h.Node, 0); err != nil {
				return nil, err
			}
		}
		if !slices.ContainsFunc(outboxes[h.Node], h.waitsFor) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b crm.RecordID) int { return hj.holds[a].Since.Compare(hj.holds[b].Since) })
	return ids, nil
}

// release makes the ready jobs due, in the order in which they were held.
func (hj *heldJobs) release(ctx context.Context, c *app.Call, masters Masters) error {
	if now := c.App.Now(); now.Sub(hj.loaded).Abs() >= heldReloadInterval {
		if err := Read(ctx, c, hj.load); err != nil {
			return err
		}
		hj.loaded = now
	}
	ids, err := hj.ready(masters)
	for batch := range slices.Chunk(ids, batchSize) {
		build := func(rd *store.Reader, req *crm.Request) error { return releaseAll(rd, req, batch) }
		if err := Edit(ctx, c, "job.release", build); err != nil {
			return err
		}
		for _, id := range batch {
			delete(hj.holds, id)
		}
	}
	return err
}

func releaseAll(rd *store.Reader, req *crm.Request, ids []crm.RecordID) error {
	for _, id := range ids {
		r, err := rd.Record(crm.EntityQueuedJob, id)
		if err != nil {
			return err
		}
		if j := (Job{r}); r != nil && j.isHeld() {
			j.Update(rd, req, Values{crm.JobHeld: {}, crm.JobTime: crm.InstantValue(j.hold().Since)})
		}
	}
	return nil
}
