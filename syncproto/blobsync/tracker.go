package blobsync

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

const (
	// sweepInterval is the time between sweeps if nothing asks for one. Emptying the recycle bin does not.
	sweepInterval = time.Hour
	// pollInterval is how often a replica, or a master with tasks, refreshes its view of the cluster. It is also
	// the shortest time between sweeps.
	pollInterval = 500 * time.Millisecond
	// maxStorePollDelay limits the time between two looks for a blob that another master may put into a shared store.
	maxStorePollDelay = 30 * time.Second
)

// A tracker derives the tasks from the records. It follows their changes, and sweeps if it has missed some or if blobs
// may have become unused.
type tracker struct {
	r           *Replicator
	sweepNeeded chan struct{}
	cacheRoom   atomic.Int64   // bytes that can be added before a sweep has to evict
	timeline    atomic.Uint64  // of the last sweep
	busy        chan struct{}  // full during an update or a sweep
	watched     []crm.EntityID // the entities that have blobs, or nil if unknown; used only by follow
}

// run owns the goroutines of a Replicator.
func (k *tracker) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	changes := k.r.cfg.Records.Subscribe(ctx) // before the first sweep
	wg.Go(func() { k.follow(ctx, changes) })
	wg.Go(func() { k.sweepLoop(ctx) })
	q, linked := &k.r.tasks, map[crm.NodeID]bool{}
	var pollAt time.Time
	for ctx.Err() == nil {
		changed := q.changed.next()
		var busy bool
		q.view(func() {
			busy = len(q.all) > 0
			for peer := range q.cluster.Peers {
				if !linked[peer] {
					linked[peer] = true
					wg.Go(func() { (&link{r: k.r, q: q, peer: peer, parked: map[*task]bool{}}).run(ctx) })
				}
			}
		})
		if !busy && !k.r.cfg.Replica {
			wait(ctx, changed, time.Time{})
			continue
		}
		if !time.Now().Before(pollAt) {
			k.poll(ctx)
			pollAt = time.Now().Add(pollInterval)
		}
		wait(ctx, changed, pollAt)
	}
}

// poll notices what no change of a record announces.
func (k *tracker) poll(ctx context.Context) {
	cluster, err := k.r.refreshCluster()
	if err != nil {
		k.r.traffic.lastError.Store(&err)
		return
	}
	if cluster.Rev == 0 || cluster.Timeline != k.timeline.Load() {
		notify(k.sweepNeeded)
	}
	var missing []blob.ID
	q := &k.r.tasks
	q.view(func() {
		for _, t := range q.all {
			if !t.doneAt.IsZero() {
				q.reviewLocked(t)
			}
			if t.paused && !cluster.PendingEdits && !k.r.holds.has(t.id.Owner) { // its edit failed or left the site
				t.paused = false
				q.changed.broadcast()
			}
			if k.r.cfg.Shared && t.direction == down && !time.Now().Before(t.attemptAt(upstream).retryAt) {
				t.attemptAt(upstream).fail(maxStorePollDelay)
				missing = append(missing, t.id)
			}
		}
	})
	for _, id := range missing {
		k.r.finishIfStored(ctx, id)
	}
}

func (k *tracker) sweepLoop(ctx context.Context) {
	for retry := (backoff{}); ctx.Err() == nil; {
		start := time.Now()
		switch err := k.sweep(ctx); {
		case err == nil:
			retry = backoff{}
			wait(ctx, nil, time.Now().Add(min(max(pollInterval, 10*time.Since(start)), time.Minute)))
			wait(ctx, k.sweepNeeded, start.Add(sweepInterval))
		case errors.Is(err, errIncomplete):
			wait(ctx, k.sweepNeeded, start.Add(pollInterval))
		case ctx.Err() == nil:
			k.r.cfg.Logger.Warn("failed to compare file content with the records; will retry", "error", err)
			retry.fail(time.Minute)
			wait(ctx, nil, retry.retryAt)
		}
	}
}

func (k *tracker) follow(ctx context.Context, changes <-chan crm.Change) {
	for ; ctx.Err() == nil; notify(k.sweepNeeded) {
		for c := range changes {
			if k.timeline.Load() == 0 {
				notify(k.sweepNeeded) // the first records have arrived
			}
			switch {
			case c.Entity == crm.EntityEntity || c.Entity == crm.EntitySite && k.r.cfg.Replica:
				k.watched = nil
				notify(k.sweepNeeded)
			case k.watched != nil && !slices.Contains(k.watched, c.Entity):
			case k.update(ctx, c) != nil: // the sweep reports an error that lasts
				notify(k.sweepNeeded)
			}
		}
		changes, k.watched = k.r.cfg.Records.Subscribe(ctx), nil
	}
}

// update adjusts the tasks to one changed record.
func (k *tracker) update(ctx context.Context, c crm.Change) error {
	k.busy <- struct{}{}
	defer func() { <-k.busy }()
	var ref reference
	var p policy
	_, err := k.r.cfg.Records.Read(ctx, local, func(rd *store.Reader) error {
		var watched []crm.EntityID
		for e := range rd.Schema().BlobEntities() {
			watched = append(watched, e.ID)
		}
		if k.watched = watched; !slices.Contains(watched, c.Entity) {
			return nil
		}
		rec, err := rd.Record(c.Entity, c.Record)
		if ref = referenceOf(rd.Schema(), rec); rec == nil || rec.Erased() {
			notify(k.sweepNeeded)
			return err
		}
		p, err = readPolicy(rd, k.r.cfg.Replica)
		return err
	})
	if err != nil || !ref.exists() {
		return err
	}
	stored, err := k.r.Has(ctx, ref.id)
	if err != nil {
		return err
	}
	if _, err := k.r.refreshCluster(); err != nil { // requests must carry a position that includes the record
		return err
	}
	q := &k.r.tasks
	// Masters cannot ask a branch for content that they have lost. Editing the record makes the branches offer it.
	if k.r.cfg.Replica && stored && ref.edited && !ref.deleted && q.find(taskKey{ref.id, up}) == nil {
		if err := q.addUploads(ref.id); err != nil {
			return err
		}
	}
	q.change(func() {
		q.rate = p.rate
		if t := q.all[taskKey{ref.id, up}]; t != nil {
			t.retryNow()
		}
		scheduleLocked(q, p, ref, stored)
	})
	if !stored {
		k.r.finishIfStored(ctx, ref.id)
	}
	return nil
}

// scheduleLocked creates, changes or removes the tasks of a blob that a record refers to.
func scheduleLocked(q *taskQueue, p policy, ref reference, stored bool) {
	if t := q.all[taskKey{ref.id, up}]; t != nil {
		t.paused, t.unreferenced, t.orphan, t.priority = ref.pending, false, false, max(t.priority, ref.priority)
	}
	if key := (taskKey{ref.id, down}); !stored && (p.prefetches(ref) || q.all[key] != nil) {
		t := q.addLocked(key)
		t.required, t.priority = p.prefetches(ref), max(t.priority, ref.priority)
		q.reviewLocked(t)
	}
}

// added asks for a sweep if a new blob may have filled the cache.
func (k *tracker) added(id blob.ID) {
	if k.cacheRoom.Add(-id.Size) < 0 {
		notify(k.sweepNeeded)
	}
}
