package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Masters is the Raft cluster, as seen from one master.
type Masters interface {
	queue.Masters
	// Suffrage maps each master, including this one, to whether it votes.
	Suffrage() (map[crm.NodeID]bool, error)
	// DialJobs connects to [Jobs.ServeMaster] at another master.
	DialJobs(context.Context, crm.NodeID) (net.Conn, error)
}

// A cluster keeps a master's jobs in the masters' queue, and snapshots of their files in the blob store.
type cluster struct {
	*env
	table   *table
	files   *fileStore
	purger  *purger
	masters Masters
	self    crm.NodeID
	changed chan struct{} // signaled when a run has ended

	collectNeeded atomic.Bool       // see collect
	fetchedAt     map[int]time.Time // see lostFetchInterval; used only by follow
}

func newCluster(j *Jobs) *cluster {
	return &cluster{
		env: j.env, table: j.table, files: j.files, purger: j.purger,
		masters: j.cfg.Masters, self: j.cfg.App.Env().Self, changed: make(chan struct{}, 1),
		fetchedAt: map[int]time.Time{},
	}
}

var (
	queueGroup = crm.RecordID{}.Derive("imports and mass updates")
	counterID  = crm.RecordID{}.Derive("last job number")

	errLeaseLost        = &crm.Error{Code: crm.CodeUnavailable, Message: "another master is taking over the job; try again"}
	errSnapshotReplaced = &crm.Error{Code: crm.CodeUnavailable, Message: "the job's record has changed; try again"}
)

// A lease is the payload of a job's record in the queue.
type lease struct {
	Job    int        `json:"job"`
	Node   crm.NodeID `json:"node,omitempty"`  // the holder; 0 if no reachable master has the files
	Number int        `json:"lease,omitempty"` // grows with each change of the holder
}

// leaseOf returns the zero lease if rec is nil.
func leaseOf(rec *crm.Record) (l lease) {
	if rec != nil {
		_ = json.Unmarshal(queue.Job{Record: rec}.Payload(), &l) // this package encoded it
	}
	return l
}

func (l lease) value() crm.Value { return crm.TextValue(string(queue.JSON(l))) }

// passTo returns the values that make n the next holder.
func (l lease) passTo(n crm.NodeID) queue.Values {
	return queue.Values{crm.JobPayload: lease{l.Job, n, l.Number + 1}.value()}
}

// maxConflicts is how often an edit of the queue is built again after a failed guard.
const maxConflicts = 100

func (c *cluster) edit(ctx context.Context, intent string, build app.Builder) (err error) {
	call := &app.Call{App: c.cfg.App, Caller: app.Caller{Actor: app.ClusterActor, Channel: app.System}, Consistency: app.Local}
	for range maxConflicts {
		if err = queue.Edit(ctx, call, intent, build); crm.CodeOf(err) != crm.CodeGuard {
			break
		}
	}
	return err
}

// record returns a job's record in the queue. It may be nil or deleted.
func (c *cluster) record(ctx context.Context, id crm.RecordID) (rec *crm.Record, err error) {
	err = c.readLocal(ctx, func(rd *store.Reader) error {
		rec, err = rd.Record(crm.EntityQueuedJob, id)
		return err
	})
	return rec, err
}

// jobRecord is like record for a job's number, and also returns the job's snapshot.
func (c *cluster) jobRecord(ctx context.Context, id int) (rec *crm.Record, s jobfile.Snapshot, err error) {
	f, err := c.trustedNode.Read(ctx, app.Local, func(rd *store.Reader) error {
		rec, err = rd.Record(crm.EntityQueuedJob, c.queueID(id))
		return err
	})
	return rec, snapshotOf(rec, f.Timeline), err
}

// catchUp waits until this master has applied all committed edits.
func (c *cluster) catchUp(ctx context.Context) (crm.Rev, error) {
	f, err := c.trustedNode.Read(ctx, crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
	return f.Rev, err
}

// put adds the creation or change of a record of the queue to req. old is nil for a new record.
func put(rd *store.Reader, req *crm.Request, e crm.EntityID, id crm.RecordID, old *crm.Record, v queue.Values) {
	switch {
	case old == nil:
		req.Ops = append(req.Ops, v.Op(crm.OpCreate, e, id))
		req.Guards = append(req.Guards, crm.Guard{Kind: crm.GuardAbsent, Entity: e, Record: id})
	case e == crm.EntityQueuedJob:
		queue.Job{Record: old}.Update(rd, req, v)
	default:
		queue.Update(rd, req, old, v)
	}
}

// newNumber returns a job number that no master has used, and that is at least lowest.
func (c *cluster) newNumber(ctx context.Context, lowest int) (n int, err error) {
	err = c.edit(ctx, "job.number", func(rd *store.Reader, req *crm.Request) error {
		counter, err := rd.Record(crm.EntityJobQueue, counterID)
		if n = lowest; counter != nil {
			n = max(n, int(counter.Value(crm.QueueLastJob).Int())+1)
		}
		put(rd, req, crm.EntityJobQueue, counterID, counter, queue.Values{crm.QueueLastJob: crm.IntegerValue(int64(n))})
		return err
	})
	return n, err
}

// values returns the values of a job's record. The caller must hold table.mu.
func (c *cluster) values(entry *jobEntry) queue.Values {
	q := c.toQueued(entry)
	v := queue.Spec{Group: queueGroup, Kind: q.Kind, Payload: q.Payload}.Values()
	maps.Copy(v, queue.InState(q.State, q.Time))
	v[crm.JobAttempts], v[crm.JobProgress] = crm.TextValue(string(queue.JSON(q.Attempts))), crm.TextValue(string(queue.JSON(q.Progress)))
	return v
}

// publish writes a job's state and snapshot to its record if they have changed, or if always is set. The error is
// errLeaseLost if this master no longer holds the job.
func (c *cluster) publish(ctx context.Context, entry *jobEntry, always bool) error {
	unlock, err := c.table.lockJob(ctx, entry.ID)
	if err != nil {
		return err
	}
	defer unlock()
	return c.publishLocked(ctx, entry, always)
}

// publishLocked is publish for a caller that has locked the job.
func (c *cluster) publishLocked(ctx context.Context, entry *jobEntry, always bool) error {
	masters, err := c.masters.Suffrage()
	if err != nil {
		return err
	}
	rec, prev, err := c.jobRecord(ctx, entry.ID)
	if err != nil {
		return err
	}
	if !c.holdsLease(entry, rec) {
		return errLeaseLost
	}
	c.table.mu.Lock()
	values, active := c.values(entry), entry.State.Active()
	changed := always || entry.running || entry.Version != prev.Version
	c.table.mu.Unlock()
	next, snapshotErr := prev, error(nil)
	if len(masters) == 1 {
		next = jobfile.Snapshot{Timeline: prev.Timeline, Number: prev.Number}
	} else if changed {
		next, snapshotErr = c.writeSnapshot(ctx, entry, prev) // the queue shows the job's state even after an error
	}
	if next.Number != prev.Number || next.Exists() != prev.Exists() {
		if values[crm.JobSnapshot] = crm.TextValue(string(queue.JSON(next))); !active {
			defer c.collectNeeded.Store(true)
		}
	}
	err = c.edit(ctx, "job.update", func(rd *store.Reader, req *crm.Request) error {
		rec, err := rd.Record(crm.EntityQueuedJob, c.queueID(entry.ID))
		switch {
		case err != nil:
			return err
		case !c.holdsLease(entry, rec):
			return errLeaseLost
		case snapshotOf(rec, prev.Timeline).Number != prev.Number:
			return errSnapshotReplaced
		}
		v := maps.Clone(values)
		maps.DeleteFunc(v, func(f crm.FieldID, value crm.Value) bool { return rec != nil && rec.Value(f).Equal(value) })
		if len(v) > 0 || always {
			put(rd, req, crm.EntityQueuedJob, c.queueID(entry.ID), rec, v)
		}
		return nil
	})
	if errors.Is(err, errSnapshotReplaced) { // by an earlier edit whose outcome was unknown
		return c.publishLocked(ctx, entry, always)
	}
	return cmp.Or(err, diskError("copy job", snapshotErr))
}

// holdsLease reports whether this master may change a job's record, which may be nil.
func (c *cluster) holdsLease(entry *jobEntry, rec *crm.Record) bool {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	l := leaseOf(rec)
	return !entry.IsCopy && (rec == nil || !rec.Deleted) && (l.Number < entry.Version.Lease || l == c.leaseFor(entry))
}

// replicate returns once any later holder is certain to see the job's current state. Its edit is decided after any edit
// of an earlier run whose outcome is unknown. It does nothing for a job that is not replicated.
func (c *cluster) replicate(ctx context.Context, id int) error {
	if c == nil {
		return nil
	}
	if entry, r := c.table.lookup(id); r.replicated() {
		return c.publish(ctx, entry, true)
	}
	return nil
}

// publishBatch is like replicate, but does nothing unless another master could take over.
func (c *cluster) publishBatch(ctx context.Context, entry *jobEntry) error {
	if c == nil {
		return nil
	}
	if masters, err := c.masters.Suffrage(); err != nil || len(masters) == 1 {
		return err
	}
	return c.publish(ctx, entry, true)
}

// commitUnder commits an edit of a job on the condition that l is still its lease.
func (c *cluster) commitUnder(ctx context.Context, l lease, caller app.Caller, req crm.Request) (crm.Receipt, error) {
	id := c.queueID(l.Job)
	req.Guards = append([]crm.Guard{{Kind: crm.GuardEquals, Entity: crm.EntityQueuedJob, Record: id, Field: crm.JobPayload, Value: l.value()}}, req.Guards...)
	receipt, err := c.cfg.App.Commit(ctx, caller, req)
	if crm.CodeOf(err) == crm.CodeGuard {
		if rec, _ := c.record(ctx, id); leaseOf(rec) != l || rec.Deleted {
			return crm.Receipt{}, errLeaseLost // the rows are not at fault
		}
	}
	return receipt, err
}

// changeLease sets values of a job's record if its lease is still l.
func (c *cluster) changeLease(ctx context.Context, id int, l lease, v queue.Values) error {
	return c.edit(ctx, "job.assign", func(rd *store.Reader, req *crm.Request) error {
		rec, err := rd.Record(crm.EntityQueuedJob, c.queueID(id))
		if leaseOf(rec) == l && (rec == nil || !rec.Deleted) {
			put(rd, req, crm.EntityQueuedJob, c.queueID(id), rec, v)
		}
		return err
	})
}

// deleteRecord deletes a job from the queue, which makes every master remove its files.
func (c *cluster) deleteRecord(ctx context.Context, id int) error {
	return c.edit(ctx, "job.delete", func(rd *store.Reader, req *crm.Request) error {
		rec, err := rd.Record(crm.EntityQueuedJob, c.queueID(id))
		if rec != nil && !rec.Deleted {
			queue.Delete(rd, req, rec)
		}
		return err
	})
}

// lostValues returns the values of a job whose files no reachable master has.
func lostValues(job queue.Job, self crm.NodeID, now time.Time) queue.Values {
	v := leaseOf(job.Record).passTo(0)
	if job.State() == api.QueuedWaiting {
		maps.Copy(v, queue.InState(api.QueuedFailed, now))
		const message = "no reachable master has the job's files; start the master that received it, or, " +
			"if that master is lost or the cluster was restored, cancel the job and start a new one"
		attempt := api.JobAttempt{At: now, Node: self, Error: message}
		v[crm.JobAttempts] = crm.TextValue(string(queue.JSON(appendAttempt(job.ToAPI().Attempts, attempt))))
	}
	return v
}
