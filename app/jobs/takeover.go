package jobs

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/fleet/discovery"
	"github.com/tradepost-crm/tradepost/store"
)

// takeoverDelay is how long the leader must be without contact to a master before it reassigns that master's jobs.
const takeoverDelay = 5 * time.Second

// run reconciles this master's jobs with the queue until ctx ends.
func (c *cluster) run(ctx context.Context) {
	tick := time.NewTicker(checkpointInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-c.changed:
		case <-ctx.Done():
			c.mu.Lock()
			c.stopSending()
			c.mu.Unlock()
			c.senders.Wait()
			return
		}
		if err := c.reconcileAll(ctx); err != nil && ctx.Err() == nil {
			c.cfg.Logger.Warn("failed to replicate imports and mass updates; will retry", "error", err)
		}
	}
}

func (c *cluster) reconcileAll(ctx context.Context) error {
	records, lastNumber := map[int]*crm.Record{}, 0
	f, err := c.trustedNode.Read(ctx, crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		counter, err := rd.Record(crm.EntityJobQueue, counterID)
		if counter == nil {
			return err
		}
		lastNumber = int(counter.Value(crm.QueueLastJob).Int())
		for filter := (queue.Filter{Group: queueGroup, Limit: api.MaxJobsCounted}); ; {
			page, err := queue.Find(rd, filter)
			for _, rec := range page.Records {
				records[leaseOf(rec).Job] = rec
			}
			if filter.Cursor = page.Next; err != nil || page.Next == "" {
				return err
			}
		}
	})
	if err != nil || !f.Connected {
		return err
	}
	if len(records) > 0 && c.masters.Leading() {
		err = c.reassign(ctx, records)
	}
	ids := slices.Collect(maps.Keys(records))
	highest := 0
	c.mu.Lock()
	for _, entry := range c.entries {
		highest = entry.ID
		if entry.replicated() && records[entry.ID] == nil {
			ids = append(ids, entry.ID)
		}
	}
	c.mu.Unlock()
	if highest > lastNumber {
		err = errors.Join(err, c.reserveNumbers(ctx, highest))
	}
	slices.Sort(ids) // jobs that are taken over keep their order
	for _, id := range ids {
		err = errors.Join(err, c.reconcile(ctx, id))
	}
	return err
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

// reconcile takes the next step that makes this master's files and a job's record agree.
func (c *cluster) reconcile(ctx context.Context, id int) error {
	entry, r := c.lookup(id)
	rec, err := c.record(ctx, c.queueID(id))
	switch l := leaseOf(rec); {
	case err != nil:
		return err
	case rec != nil && rec.Deleted:
		return c.discard(ctx, id)
	case l.Node == c.self && l.Number > r.Version.Lease:
		return c.adopt(ctx, queue.Job{Record: rec})
	case entry == nil:
		return nil
	case !r.IsCopy && l.Node != c.self && l.Number >= r.Version.Lease:
		return c.release(ctx, id, l.Number+1)
	case !r.IsCopy:
		return c.maintain(ctx, entry)
	case l.Node == 0 || l.Node == c.self || l.Number < r.Version.Lease: // no other master has the files, or a restore has undone the lease
		if _, err := c.catchUp(ctx); err != nil { // if this master was only behind, changeLease does nothing
			return err
		}
		c.mu.Lock()
		v := c.values(entry)
		c.mu.Unlock()
		if rec != nil {
			clear(v)
		}
		v[crm.JobPayload] = lease{id, c.self, max(l.Number, r.Version.Lease) + 1}.value()
		return c.changeLease(ctx, id, l, v)
	}
	return nil
}

// maintain publishes and copies the changes of a job that this master holds, or deletes it if it has expired.
func (c *cluster) maintain(ctx context.Context, entry *jobEntry) error {
	masters, err := c.masters.Suffrage()
	if err == nil {
		err = c.publish(ctx, entry, false)
	}
	if err == nil {
		err = c.dropReplicatedUpload(ctx, entry, masters)
	}
	if err != nil {
		return err
	}
	c.mu.Lock()
	if entry.running {
		entry.Version.Steps++
	}
	c.startCopies(entry, masters, copyRetryInterval)
	expired := c.isExpired(entry)
	c.mu.Unlock()
	if expired {
		return c.deleteRecord(ctx, entry.ID)
	}
	return nil
}

// release turns a job into a copy if its lease is older than the given one, and waits until it is not running here.
func (c *cluster) release(ctx context.Context, id, lease int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, _ := c.find(id)
	if entry == nil || entry.Version.Lease >= lease {
		return nil
	}
	if entry.IsCopy = true; entry.cancel != nil {
		entry.cancel(errLeaseLost)
	}
	for _, f := range entry.followers {
		if !f.sending {
			f.disconnect()
		}
	}
	return c.await(ctx, func() bool { return !entry.running })
}

// discard removes this master's files of a job that was deleted from the queue.
func (c *cluster) discard(ctx context.Context, id int) error {
	unlock, err := c.lockJob(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	if err := c.release(ctx, id, math.MaxInt); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry, _ := c.find(id); entry != nil {
		return c.remove(entry)
	}
	return nil
}

// adopt continues a job that was assigned to this master, or passes it on to a master with a newer copy. The previous
// holder can no longer commit, and it copied its state to a majority before each batch. So the newest copy in any
// majority accounts for all of its edits.
func (c *cluster) adopt(ctx context.Context, job queue.Job) error {
	l := leaseOf(job.Record)
	unlock, err := c.lockJob(ctx, l.Job)
	if err != nil {
		return err
	}
	defer unlock()
	if err := c.release(ctx, l.Job, l.Number); err != nil {
		return err
	}
	entry, r := c.lookup(l.Job)
	switch newest, err := c.findNewest(ctx, l.Job, r.Version); {
	case err != nil || r.Version.Lease >= l.Number:
		return err
	case newest == 0:
		return c.changeLease(ctx, l.Job, l, lostValues(job, c.self, c.cfg.Now().UTC()))
	case newest != c.self:
		return c.changeLease(ctx, l.Job, l, l.passTo(newest))
	}
	rev, err := c.catchUp(ctx)
	if err != nil {
		return err
	}
	rewritten, err := c.purgeFiles(ctx, entry) // the previous holder may have sent values after this master's last purge
	if err != nil {                            // the job still needs a holder, so that it can fail or be removed
		c.cfg.Logger.Error("cannot purge job files", "job", entry.ID, "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry.IsCopy, entry.Version.Lease = false, l.Number; rewritten {
		entry.startGeneration()
	}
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
	c.notifyChanged()
	c.wakeScheduler()
	return c.save(entry)
}

// findNewest returns the master with the newest copy of a job in a majority of the voters, or 0 if no master that
// responds has one. own is the version of this master's copy, which wins a tie.
func (c *cluster) findNewest(ctx context.Context, id int, own version) (holder crm.NodeID, err error) {
	masters, err := c.masters.Suffrage()
	if err != nil {
		return 0, err
	}
	type answer struct {
		node    crm.NodeID
		version version
		err     error
	}
	answers := make(chan answer, len(masters)+1)
	answers <- answer{node: c.self, version: own}
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithTimeout(ctx, takeoverDelay)
	defer cancel()
	for n := range masters {
		if n != c.self {
			requests.Go(func() {
				resp, err := c.ask(ctx, n, request{Job: id})
				answers <- answer{n, resp.Copy.Version, err}
			})
		}
	}
	var newest version
	responded, quorum := map[crm.NodeID]bool{}, false
	for len(responded) < len(masters) && (!quorum || holder == 0) {
		a := <-answers
		if responded[a.node] = a.err == nil; a.err == nil && newest.before(a.version) {
			holder, newest = a.node, a.version
		}
		quorum = isMajority(masters, func(n crm.NodeID) bool { return responded[n] })
	}
	if !quorum {
		return 0, &crm.Error{Code: crm.CodeUnavailable, Op: "take over job", Message: "a majority of the masters did not respond"}
	}
	return holder, nil
}
