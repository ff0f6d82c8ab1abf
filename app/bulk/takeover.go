package bulk

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/app/bulk/internal/jobfile"
	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/discovery"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
	"github.com/tradepost-crm/tradepost/store"
)

// takeoverDelay is how long the leader must be without contact to a master before it reassigns that master's jobs.
const takeoverDelay = 5 * time.Second

// lostFetchInterval is how often a master tries to download the blobs of a job that no master could take over.
const lostFetchInterval = time.Minute

// run reconciles this master's jobs with the queue until ctx ends. The steps run independently, because two of them
// may wait for large blobs.
func (c *cluster) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	tick := time.NewTicker(checkpointInterval)
	defer tick.Stop()
	steps := [...]func(context.Context, queueState) error{c.maintainQueue, c.maintainJobs, c.followJobs}
	var running [len(steps)]atomic.Bool
	report := func(err error) {
		if err != nil && ctx.Err() == nil {
			c.cfg.Logger.Warn("failed to replicate imports and mass updates; will retry", "error", err)
		}
	}
	for {
		select {
		case <-tick.C:
		case <-c.changed:
		case <-ctx.Done():
			return
		}
		q, err := c.readQueue(ctx)
		report(err)
		for i, step := range steps {
			if err == nil && q.connected && running[i].CompareAndSwap(false, true) {
				wg.Go(func() {
					defer running[i].Store(false)
					report(concurrency.CatchPanic(c.cfg.Logger, func() error { return step(ctx, q) }))
				})
			}
		}
	}
}

// A queueState is what this master's store says about imports and mass updates.
type queueState struct {
	records    map[int]*crm.Record // by job number
	lastNumber int
	timeline   uint64
	connected  bool
}

func (c *cluster) readQueue(ctx context.Context) (queueState, error) {
	q := queueState{records: map[int]*crm.Record{}}
	f, err := c.trustedNode.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		counter, err := rd.Record(crm.EntityJobQueue, counterID)
		if counter == nil {
			return err
		}
		q.lastNumber = int(counter.Value(crm.QueueLastJob).Int())
		for filter := (queue.Filter{Group: queueGroup, Limit: api.MaxJobsCounted}); ; {
			page, err := queue.Find(rd, filter)
			for _, rec := range page.Records {
				q.records[leaseOf(rec).Job] = rec
			}
			if filter.Cursor = page.Next; err != nil || page.Next == "" {
				return err
			}
		}
	})
	q.timeline, q.connected = f.Timeline, f.Connected
	return q, err
}

// jobNumbers returns the replicated jobs in the queue or at this master. They are sorted, so that jobs that are taken
// over keep their order.
func (c *cluster) jobNumbers(q queueState) []int {
	ids := slices.Collect(maps.Keys(q.records))
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	for _, entry := range c.table.entries {
		if entry.replicated() && q.records[entry.ID] == nil {
			ids = append(ids, entry.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

func (c *cluster) maintainQueue(ctx context.Context, q queueState) (err error) {
	if len(q.records) > 0 && c.masters.Leading() {
		err = c.reassign(ctx, q.records)
	}
	highest := 0
	c.table.mu.Lock()
	if len(c.table.entries) > 0 {
		highest = c.table.entries[len(c.table.entries)-1].ID
	}
	c.table.mu.Unlock()
	if highest > q.lastNumber {
		err = errors.Join(err, c.reserveNumbers(ctx, highest))
	}
	return err
}

// maintainJobs maintains the jobs that this master holds.
func (c *cluster) maintainJobs(ctx context.Context, q queueState) (errs error) {
	for _, id := range c.jobNumbers(q) {
		if entry, r := c.table.lookup(id); r.replicated() && !r.IsCopy {
			if err := c.maintain(ctx, entry); !errors.Is(err, errLeaseLost) { // see follow
				errs = errors.Join(errs, err)
			}
		}
	}
	return errs
}

func (c *cluster) followJobs(ctx context.Context, q queueState) (errs error) {
	for _, id := range c.jobNumbers(q) {
		errs = errors.Join(errs, c.follow(ctx, id))
	}
	if c.collectNeeded.Swap(false) {
		if err := c.collect(ctx); err != nil {
			c.collectNeeded.Store(true)
			return errors.Join(errs, err)
		}
	}
	return errs
}

// reassign gives the jobs of unreachable masters to one with the platform role, preferably this one, the leader.
func (c *cluster) reassign(ctx context.Context, records map[int]*crm.Record) error {
	health, err := c.masters.LocalHealth(ctx)
	if err != nil {
		return err
	}
	alive := func(n crm.NodeID) bool {
		s := health.Server(n)
		return n == c.self || s.Node != 0 && time.Duration(s.LastContact) < takeoverDelay
	}
	for _, id := range slices.Sorted(maps.Keys(records)) {
		l, next := leaseOf(records[id]), c.self
		if alive(l.Node) || l.Node == 0 && (queue.Job{Record: records[id]}).State() != api.QueuedWaiting {
			continue
		}
		err := c.readLocal(ctx, func(rd *store.Reader) error {
			for rec, err := range rd.Scan(rd.Schema().EntityByID(crm.EntityNode)) {
				if err != nil {
					return err
				}
				if n := crm.NodeID(rec.Value(crm.NodeNumber).Int()); alive(n) && discovery.NodeOf(rec).Serves(discovery.Platform) {
					if next = n; n == c.self {
						break
					}
				}
			}
			return nil
		})
		if err == nil {
			err = c.changeLease(ctx, id, l, l.passTo(next))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// follow takes the next step that makes this master's files agree with a job's record.
func (c *cluster) follow(ctx context.Context, id int) error {
	entry, r := c.table.lookup(id)
	rec, s, err := c.jobRecord(ctx, id)
	switch l := leaseOf(rec); {
	case err != nil:
		return err
	case rec != nil && rec.Deleted:
		return c.discard(ctx, id)
	case l.Node == c.self && l.Number > r.Version.Lease:
		return c.adopt(ctx, queue.Job{Record: rec})
	case entry != nil && !r.IsCopy:
		if l.Node != c.self && l.Number >= r.Version.Lease {
			return c.release(ctx, id, l.Number+1)
		}
		return nil
	case l.Node == 0 && !c.hasBlobs(ctx, s) && (entry == nil || r.Source.Exists() || r.isBehind(s)):
		if time.Since(c.fetchedAt[id]) < lostFetchInterval {
			return nil
		}
		c.fetchedAt[id] = time.Now()
		if err := c.updateCopy(ctx, id); err != nil {
			return err
		}
		return c.fetchBlobs(ctx, s)
	case r.isBehind(s):
		return c.updateCopy(ctx, id)
	case entry != nil && (l.Node == 0 || l.Node == c.self || l.Number < r.Version.Lease):
		return c.claim(ctx, entry, rec)
	}
	return c.fetchBlobs(ctx, r.Source)
}

func (c *cluster) hasBlobs(ctx context.Context, s jobfile.Snapshot) bool {
	return !slices.ContainsFunc(s.Blobs(), func(id blob.ID) bool {
		ok, _ := c.files.blobs().Has(ctx, id) // a blob that cannot be read is of no use either
		return !ok
	})
}

// claim takes the lease of a job that has no holder, or whose lease a restore has undone. rec may be nil.
func (c *cluster) claim(ctx context.Context, entry *jobEntry, rec *crm.Record) error {
	c.table.mu.Lock()
	v, r, l := c.values(entry), entry.replication, leaseOf(rec)
	c.table.mu.Unlock()
	if !c.hasBlobs(ctx, r.Source) {
		return nil
	}
	if _, err := c.catchUp(ctx); err != nil { // if this master was only behind, changeLease does nothing
		return err
	}
	if rec != nil {
		clear(v)
	}
	v[crm.JobPayload] = lease{entry.ID, c.self, max(l.Number, r.Version.Lease) + 1}.value()
	return c.changeLease(ctx, entry.ID, l, v)
}

// maintain publishes the changes of a job that this master holds, or deletes it if it has expired.
func (c *cluster) maintain(ctx context.Context, entry *jobEntry) error {
	c.table.mu.Lock()
	expired, finished := c.table.isExpired(entry), !entry.isOpen()
	c.table.mu.Unlock()
	if err := c.publish(ctx, entry, false); err != nil {
		return err
	}
	if expired {
		return c.deleteRecord(ctx, entry.ID)
	}
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	if !finished || entry.IsCopy || !slices.Contains(c.table.entries, entry) {
		return nil
	}
	return c.table.dropUnusedUpload(entry) // only now, because a successor with an earlier state would need it
}

// release turns a job into a copy if its lease is older than the given one, and waits until it is not running here.
func (c *cluster) release(ctx context.Context, id, lease int) error {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	entry, _ := c.table.find(id)
	if entry == nil || entry.Version.Lease >= lease {
		return nil
	}
	if entry.IsCopy = true; entry.cancel != nil {
		entry.cancel(errLeaseLost)
	}
	return c.table.await(ctx, func() bool { return !entry.running })
}

// releaseAndLock calls release, and locks the job.
func (c *cluster) releaseAndLock(ctx context.Context, id, lease int) (unlock func(), err error) {
	if err := c.release(ctx, id, lease); err != nil {
		return nil, err
	}
	return c.table.lockJob(ctx, id)
}

// discard removes this master's files of a job that was deleted from the queue.
func (c *cluster) discard(ctx context.Context, id int) error {
	unlock, err := c.releaseAndLock(ctx, id, math.MaxInt)
	if err != nil {
		return err
	}
	defer unlock()
	c.collectNeeded.Store(true)
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	if entry, _ := c.table.find(id); entry != nil {
		return c.table.remove(entry)
	}
	return nil
}

// adopt continues a job that was assigned to this master. The previous holder can no longer commit, and it published
// a snapshot before each batch. So the snapshot in the record accounts for all of its edits.
func (c *cluster) adopt(ctx context.Context, job queue.Job) error {
	l := leaseOf(job.Record)
	rev, err := c.catchUp(ctx)
	if err := cmp.Or(err, c.checkSharedKey()); err != nil {
		return err
	}
	copyErr := c.updateCopy(ctx, l.Job)
	unlock, err := c.releaseAndLock(ctx, l.Job, l.Number)
	if err != nil {
		return err
	}
	defer unlock()
	entry, r := c.table.lookup(l.Job)
	if r.Version.Lease >= l.Number {
		return copyErr
	}
	if copyErr == nil && r.Source.Exists() {
		if copyErr = c.fetchBlobs(ctx, r.Source); copyErr == nil {
			copyErr = c.files.extractFiles(ctx, l.Job, r.Source)
		}
	}
	if entry == nil || copyErr != nil { // a master that has the files claims the job
		return errors.Join(copyErr, c.changeLease(ctx, l.Job, l, lostValues(job, c.self, c.cfg.Now().UTC())))
	}
	if err := c.purger.purgeFiles(ctx, entry); err != nil { // the job still needs a holder, so that it can fail or be removed
		c.cfg.Logger.Error("cannot purge job files", "job", entry.ID, "error", err)
	}
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	entry.IsCopy, entry.Source, entry.Version.Lease = false, jobfile.Snapshot{}, l.Number
	entry.startGeneration()
	if last := len(entry.Windows) - 1; last >= 0 && entry.Windows[last].isOpen() {
		entry.Windows[last].LastRev = rev
	}
	if entry.State == api.JobPending { // it was waiting for an outcome at the previous holder
		entry.State = api.JobWaiting
	}
	if job.State() == api.QueuedCanceled && entry.State.Unfinished() {
		entry.markCanceled()
	}
	if entry.State.Unfinished() {
		c.cfg.Logger.Info("job taken over", "job", entry.ID, "rows", entry.Counts.Rows())
	}
	c.table.notifyChanged()
	c.table.wakeScheduler()
	return c.table.save(entry)
}
