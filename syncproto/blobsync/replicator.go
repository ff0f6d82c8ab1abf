package blobsync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

// waitTimeout is how long a caller waits for a transfer that makes no progress.
const waitTimeout = 10 * time.Second

// A Replicator stores the blobs of one node and exchanges them with other nodes. It is safe for concurrent use.
type Replicator struct {
	cfg      Config
	tasks    taskQueue
	inbox    inbox
	holds    holds
	tracker  tracker
	traffic  traffic
	sessions concurrency.Map // the inbound *session of each crm.NodeID

	appends    [64]sync.Mutex // serialize the writes to a client's upload, by owner
	refreshing sync.Mutex     // keeps an older Cluster from replacing a newer one
}

// New returns a Replicator. It does no I/O.
func New(cfg Config) *Replicator {
	if cfg.Store == nil {
		cfg.Store = cfg.Dir
	}
	if cfg.Cluster == nil {
		cfg.Cluster = func() (Cluster, error) { return Cluster{}, nil }
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	r := &Replicator{cfg: cfg}
	r.tasks.all, r.tasks.outbox = map[taskKey]*task{}, outbox(filepath.Join(string(cfg.Dir), "outbox"))
	r.tasks.pins.dir = filepath.Join(string(cfg.Dir), "pinned")
	r.inbox.r, r.inbox.open = r, map[blob.ID]*incoming{}
	r.tracker.r, r.tracker.sweepNeeded, r.tracker.busy = r, make(chan struct{}, 1), make(chan struct{}, 1)
	return r
}

// Run replicates and collects blobs until ctx ends, and then returns nil.
func (r *Replicator) Run(ctx context.Context) error {
	r.tracker.run(ctx)
	return nil
}

// Collect removes the blobs that this node no longer needs, and schedules the missing ones. The content of erased and
// purged records is gone when it returns nil, except for uploads that the masters have yet to acknowledge.
func (r *Replicator) Collect(ctx context.Context) error { return r.tracker.sweep(ctx) }

// Store returns the node's store.
func (r *Replicator) Store() blob.Store { return r.cfg.Store }

// Hold prevents the collection of the owners' blobs until release is called, unless their records are erased.
func (r *Replicator) Hold(owners ...crm.RecordID) (release func()) {
	r.holds.add(owners, +1)
	return sync.OnceFunc(func() { r.holds.add(owners, -1) })
}

// Put stores content at this node only. Hold the owner until a record or [Config.Retained] refers to the blob.
func (r *Replicator) Put(ctx context.Context, owner crm.RecordID, content io.Reader) (id blob.ID, err error) {
	p, err := r.cfg.Dir.Staging().Temp()
	if err != nil {
		return id, err
	}
	if _, err = io.Copy(p, content); err == nil {
		id, err = r.commit(ctx, p, owner)
	}
	return id, errors.Join(err, p.Discard())
}

func (r *Replicator) commit(ctx context.Context, p *blob.Partial, owner crm.RecordID) (blob.ID, error) {
	id, err := p.ID(owner)
	if err != nil {
		return id, err
	}
	return id, p.Commit(ctx, r.cfg.Store, id)
}

// Replicate makes a stored blob as durable as an edit of this node. Call it before the edit that refers to the blob.
// A master waits until a majority has the blob; the error has code unavailable if that makes no progress. A replica
// only notes the blob on its disk, and uploads it once the masters have the edit.
func (r *Replicator) Replicate(ctx context.Context, id blob.ID) error {
	if r.cfg.Replica {
		return r.tasks.addUploads(id)
	}
	if _, err := r.refreshCluster(); err != nil {
		return err
	}
	t, leave := r.tasks.join(taskKey{id, up}, interactive)
	defer leave()
	return r.await(ctx, t, &crm.Error{Code: crm.CodeUnavailable, Op: "store file content",
		Message: "a majority of the masters did not store it; check their disks and `tradepost node list`, then try again"})
}

// Fetch returns when this node has a blob, which it downloads before all others. If the node is offline or nothing
// arrives for 10 seconds, the error has code file_unavailable, and a replica continues in the background.
func (r *Replicator) Fetch(ctx context.Context, id blob.ID) error {
	if ok, err := r.Has(ctx, id); ok || err != nil {
		return err
	}
	t, leave := r.request(ctx, id, interactive)
	defer leave()
	return r.await(ctx, t, &crm.Error{Code: crm.CodeFileUnavailable, Op: "read file",
		Message: "its content has not reached this node yet; the transfer continues in the background, so try again later"})
}

// request joins the download of a blob that was just found missing.
func (r *Replicator) request(ctx context.Context, id blob.ID, p priority) (t *task, leave func()) {
	t, leave = r.tasks.join(taskKey{id, down}, p)
	r.tasks.change(func() { t.requested = r.cfg.Replica })
	r.finishIfStored(ctx, id)
	return t, leave
}

// finishIfStored ends the download of a blob that has arrived in another way.
func (r *Replicator) finishIfStored(ctx context.Context, id blob.ID) {
	if ok, err := r.Has(ctx, id); ok {
		r.tasks.downloaded(id)
	} else if err != nil {
		r.traffic.lastError.Store(&err)
	}
}

// await returns the result of t, or stalled if t stops moving.
func (r *Replicator) await(ctx context.Context, t *task, stalled error) error {
	moved, movedAt := t.moved.Load(), time.Now()
	for {
		select {
		case <-t.done:
			return t.err
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(2 * pollInterval):
		}
		var offline bool
		r.tasks.view(func() { offline = r.cfg.Replica && len(r.tasks.cluster.Peers) == 0 })
		switch now := t.moved.Load(); {
		case now != moved:
			moved, movedAt = now, time.Now()
		case offline && moved == 0 || time.Since(movedAt) >= waitTimeout:
			return stalled
		}
	}
}

// Has reports whether this node has a blob. It does not verify the hash.
func (r *Replicator) Has(ctx context.Context, id blob.ID) (bool, error) {
	content, err := r.cfg.Store.Open(ctx, id)
	switch {
	case err == nil:
		return true, content.Close()
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case crm.CodeOf(err) == crm.CodeCorrupt:
		return false, r.quarantine(ctx, id, err)
	}
	return false, err
}

// Verify reads a blob, and returns the error of [blob.Verify]. A corrupt or missing blob is fetched again.
func (r *Replicator) Verify(ctx context.Context, id blob.ID) error {
	err := blob.Verify(ctx, r.cfg.Store, id)
	if crm.CodeOf(err) == crm.CodeCorrupt {
		return errors.Join(err, r.quarantine(ctx, id, err))
	}
	if errors.Is(err, fs.ErrNotExist) {
		notify(r.tracker.sweepNeeded)
	}
	return err
}

// Delete removes this node's copy of a blob that no record refers to.
func (r *Replicator) Delete(ctx context.Context, id blob.ID) error {
	return r.cfg.Store.Delete(ctx, id)
}

// touch notes that a blob was used, which delays its eviction or collection.
func (r *Replicator) touch(id blob.ID) {
	_ = os.Chtimes(r.cfg.Dir.Path(id), time.Time{}, time.Now()) // a shared store has no file
}

// State returns where a blob is, without using the network.
func (r *Replicator) State(id blob.ID) State {
	if r.tasks.awaitsUpload(id, r.cfg.Replica) {
		return Uploading
	}
	if !r.IsLocal(id) {
		return NotDownloaded
	}
	return Available
}

// Awaited returns the blobs that this master lacks and that are not arriving from any node.
func (r *Replicator) Awaited() (ids []blob.ID) {
	r.tasks.view(func() {
		for k := range r.tasks.all {
			if k.direction == down {
				ids = append(ids, k.id)
			}
		}
	})
	return slices.DeleteFunc(ids, func(id blob.ID) bool { return !r.tasks.awaitsUpload(id, false) || r.inbox.inUse(id) })
}

// IsLocal is like [Replicator.Has] for the blob of a record, without using the network.
func (r *Replicator) IsLocal(id blob.ID) bool {
	if r.cfg.Shared {
		return r.tasks.find(taskKey{id, down}) == nil
	}
	_, err := os.Stat(r.cfg.Dir.Path(id))
	return err == nil
}

// Status returns the state of the transfers. Its cost is linear in the number of blobs that have yet to move.
func (r *Replicator) Status() Status {
	s := r.tasks.backlogs()
	if err := r.traffic.lastError.Load(); err != nil && s != (Status{}) {
		s.LastError = *err
	}
	s.Sent, s.Received = r.traffic.sent.Load(), r.traffic.received.Load()
	return s
}

// refreshCluster reads the node's view of the cluster and passes it to the links.
func (r *Replicator) refreshCluster() (Cluster, error) {
	r.refreshing.Lock()
	defer r.refreshing.Unlock()
	c, err := r.cfg.Cluster()
	if err != nil {
		return c, err
	}
	if r.cfg.Shared {
		c.Peers, c.Quorum = nil, 0
	}
	r.tasks.setCluster(c)
	return c, nil
}

// traffic counts the content bytes of all sessions.
type traffic struct {
	sent, received atomic.Int64
	lastError      atomic.Pointer[error]
}

// holds counts the calls of Hold by owner.
type holds struct {
	mu     sync.Mutex
	counts map[crm.RecordID]int
}

func (h *holds) add(owners []crm.RecordID, n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counts == nil {
		h.counts = map[crm.RecordID]int{}
	}
	for _, owner := range owners {
		if h.counts[owner] += n; h.counts[owner] == 0 {
			delete(h.counts, owner)
		}
	}
}

func (h *holds) has(owner crm.RecordID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.counts[owner] > 0
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
