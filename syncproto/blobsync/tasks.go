package blobsync

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// A priority orders transfers, the highest first. Within a priority, the one with the fewest bytes left goes first.
type priority uint8

const (
	background  priority = iota
	essential            // content that every node prefetches
	interactive          // a user is waiting
)

type direction uint8

const (
	down direction = iota
	up
)

type taskKey struct {
	id        blob.ID
	direction direction
}

// Limits of the delay before a failed task is tried again at the same peer.
const (
	maxRetryDelay   = 5 * time.Minute
	maxRefusedDelay = 6 * time.Hour // a change of the record ends the delay
)

// A task is a blob that has to move. A download needs one peer, and an upload a quorum.
type task struct {
	taskKey
	offset atomic.Int64  // bytes that the receiver is known to have
	moved  atomic.Int64  // grows while content moves
	done   chan struct{} // closed when the result is known
	err    error         // set before done is closed

	// taskQueue.mu protects the rest. A task exists while one of the next three fields is set.
	required  bool // the site prefetches the blob, or the outbox lists it
	requested bool // someone has asked this replica for the blob
	waiters   int

	priority     priority
	doneAt       time.Time
	attempts     map[crm.NodeID]*attempt
	waiting      bool // see Status.Waiting
	paused       bool // upload: the masters may not have its edit yet
	accepted     bool // upload: a peer has asked for the content
	unreferenced bool // upload: this node has no record with the blob
	orphan       bool // upload: nor has it an edit or a review item that needs it, so a refusal is final
	suspect      bool // download: wrong content has arrived, so the peer must verify its copy
}

func (t *task) left() int64 { return t.id.Size - t.offset.Load() }

// An attempt is the state of a task at one peer.
type attempt struct {
	backoff
	cancel context.CancelFunc // nil unless a request is running
	stream *stream            // of that request
	stored bool               // the peer has acknowledged the upload
}

func (t *task) attemptAt(peer crm.NodeID) *attempt {
	if t.attempts == nil {
		t.attempts = map[crm.NodeID]*attempt{}
	}
	if t.attempts[peer] == nil {
		t.attempts[peer] = new(attempt)
	}
	return t.attempts[peer]
}

func (t *task) running() bool {
	for _, a := range t.attempts {
		if a.cancel != nil {
			return true
		}
	}
	return false
}

func (t *task) setResult(err error) {
	if t.doneAt.IsZero() {
		t.err, t.doneAt = err, time.Now()
		close(t.done)
	}
}

func (t *task) retryNow() {
	for _, a := range t.attempts {
		a.backoff = backoff{}
	}
}

var errAbandoned = &crm.Error{Code: crm.CodeUnavailable, Message: "the transfer was canceled; try again"}

// A taskQueue holds a node's tasks. The methods whose names end in Locked need mu.
type taskQueue struct {
	outbox  outbox
	pins    pinDir
	changed signal

	mu      sync.Mutex
	all     map[taskKey]*task
	cluster Cluster
	rate    int64 // the site's limit in bytes per second, or 0

	outboxLoaded bool // all has the uploads of an earlier process
}

// change calls fn with the lock held, and wakes the links.
func (q *taskQueue) change(fn func()) {
	defer q.changed.broadcast()
	q.view(fn)
}

// view calls fn with the lock held.
func (q *taskQueue) view(fn func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	fn()
}

func (q *taskQueue) find(k taskKey) (t *task) {
	q.view(func() { t = q.all[k] })
	return t
}

func (q *taskQueue) addLocked(k taskKey) *task {
	if q.all[k] == nil {
		q.all[k] = &task{taskKey: k, done: make(chan struct{})}
	}
	return q.all[k]
}

// finishLocked removes t, unless that is done already. An acknowledged upload still completes at the other peers.
func (q *taskQueue) finishLocked(t *task, err error) {
	if t == nil || q.all[t.taskKey] != t {
		return
	}
	delete(q.all, t.taskKey)
	t.setResult(err)
	for _, a := range t.attempts {
		if a.cancel != nil && (err != nil || t.direction == down) {
			a.cancel()
		}
	}
}

// finishUploadLocked is finishLocked, and also removes the blob from the outbox.
func (q *taskQueue) finishUploadLocked(t *task, err error) {
	if t != nil && t.required && q.all[t.taskKey] == t && q.pins.renew(t.id) == nil { // otherwise it is offered again
		q.outbox.remove(t.id)
	}
	q.finishLocked(t, err)
}

// reviewLocked finishes t if nothing needs it, or if it is an upload that has its quorum. Such an upload stays for
// a moment, so that the remaining masters get it without having to ask.
func (q *taskQueue) reviewLocked(t *task) {
	votes, copies := 0, 0
	for peer, a := range t.attempts {
		if a.stored {
			copies++
		}
		if a.stored && (peer == upstream || q.cluster.Peers[peer].Voter) {
			votes++
		}
	}
	switch {
	case t.direction == up && votes >= q.cluster.Quorum && (votes > 0 || !t.required):
		if t.setResult(nil); copies >= len(q.cluster.Peers) || time.Since(t.doneAt) > linger {
			q.finishUploadLocked(t, nil)
		}
	case !t.required && !t.requested && t.waiters == 0:
		q.finishLocked(t, errAbandoned)
	}
}

// join returns a task that stays in the queue until it is done or leave is called.
func (q *taskQueue) join(k taskKey, p priority) (t *task, leave func()) {
	q.change(func() {
		t = q.addLocked(k)
		t.waiters++
		if p > t.priority {
			t.priority = p
			for _, a := range t.attempts {
				if a.stream != nil {
					a.stream.promote(p)
				}
			}
		}
		t.retryNow()
		q.reviewLocked(t)
	})
	return t, func() { q.change(func() { t.waiters--; q.reviewLocked(t) }) }
}

// addUploads adds blobs to a replica's outbox durably. Responses to earlier offers of them no longer count.
func (q *taskQueue) addUploads(ids ...blob.ID) error {
	q.change(func() {
		for _, id := range ids {
			q.finishLocked(q.all[taskKey{id, up}], errAbandoned)
			t := q.addLocked(taskKey{id, up})
			t.required, t.paused = true, true
		}
	})
	return q.outbox.add(ids)
}

// loadOutbox creates the tasks for the uploads of an earlier process.
func (q *taskQueue) loadOutbox() (err error) {
	q.change(func() {
		var ids []blob.ID
		ids, err = q.outbox.list()
		q.outboxLoaded = q.outboxLoaded || err == nil
		for _, id := range ids {
			if t := q.addLocked(taskKey{id, up}); !t.required {
				t.required, t.paused = true, true
			}
		}
	})
	return err
}

func (q *taskQueue) downloaded(id blob.ID) {
	q.change(func() { q.finishLocked(q.all[taskKey{id, down}], nil) })
}

func (q *taskQueue) setCluster(c Cluster) {
	q.mu.Lock()
	defer q.mu.Unlock()
	old := q.cluster
	q.cluster = c
	if old.Quorum == c.Quorum && old.Backlog == c.Backlog && old.Timeline == c.Timeline && maps.Equal(old.Peers, c.Peers) {
		return
	}
	for _, t := range q.all {
		q.reviewLocked(t)
	}
	q.changed.broadcast()
}

// awaitsUpload reports whether the masters are known to lack a blob.
func (q *taskQueue) awaitsUpload(id blob.ID, atReplica bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	upload, download := q.all[taskKey{id, up}], q.all[taskKey{id, down}]
	return upload != nil && upload.required || download != nil && (download.waiting || !atReplica && len(q.cluster.Peers) == 0)
}

func (q *taskQueue) backlogs() (s Status) {
	q.mu.Lock()
	defer q.mu.Unlock()
	isOnlyStore := q.cluster.Quorum == 0 && len(q.cluster.Peers) == 0
	for _, t := range q.all {
		if !t.doneAt.IsZero() {
			continue
		}
		b := &s.Download
		if t.waiting || isOnlyStore {
			b = &s.Waiting
		} else if t.direction == up {
			b = &s.Upload
		}
		b.Files, b.Bytes = b.Files+1, b.Bytes+t.left()
	}
	return s
}
