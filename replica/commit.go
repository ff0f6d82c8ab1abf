package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A committer saves local edits to the journal, in groups that share an fsync.
type committer struct {
	cfg         *Config
	files       *files
	state       *state
	repairer    *repairer
	outbox      *outbox
	clock       *syncproto.Clock
	subscribers *store.Subscribers
	wake        wakeups

	queue *commitQueue
}

// maxGroupSize is the maximum number of requests in one journal transaction.
const maxGroupSize = 512

// A commit is one request that is waiting to be written to the journal.
type commit struct {
	req         crm.Request
	extraWrite  func(*store.JournalTx) error // optional extra write in the mutation's transaction
	requestedAt time.Time                    // time of the request
	receipt     crm.Receipt
	err         error
	done        chan struct{} // closed when receipt or err is set
}

// commitQueue implements group commit. The caller that receives from writerToken writes the queued
// requests. Others queue up while it waits for the disk, so groups grow with the load and no request is
// delayed to fill a group.
type commitQueue struct {
	writerToken chan struct{} // a lock with one token; the goroutine that receives it may write
	mu          sync.Mutex    // protects queue
	queue       []*commit
}

func newCommitQueue() *commitQueue {
	c := &commitQueue{writerToken: make(chan struct{}, 1)}
	c.writerToken <- struct{}{}
	return c
}

func (q *commitQueue) add(c *commit) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queue = append(q.queue, c)
}

// fill moves the oldest requests to the end of group, until that has maxGroupSize requests. base is the state
// that they will be validated against, or nil if it will be opened later. If base is outdated, fill moves nothing,
// because their authors may have read a newer state.
func (q *commitQueue) fill(group []*commit, base *store.Tx) []*commit {
	q.mu.Lock()
	defer q.mu.Unlock()
	if base != nil && !base.IsLatest() {
		return group
	}
	n := min(len(q.queue), maxGroupSize-len(group))
	group = append(group, q.queue[:n]...)
	q.queue = slices.Delete(q.queue, 0, n)
	return group
}

// withdraw removes c and reports whether it was still queued.
func (q *commitQueue) withdraw(c *commit) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.queue, c)
	if i >= 0 {
		q.queue = slices.Delete(q.queue, i, i+1)
	}
	return i >= 0
}

// commit implements [Replica.Commit]. extraWrite, unless nil, runs in the transaction that saves the edit.
func (cm *committer) commit(
	ctx context.Context, req crm.Request, extraWrite func(*store.JournalTx) error,
) (crm.Receipt, error) {
	if err := errors.Join(cm.state.ready(), cm.repairer.journalErr()); err != nil {
		return crm.Receipt{}, err
	}
	c := &commit{req: req, extraWrite: extraWrite, requestedAt: cm.cfg.Now(), done: make(chan struct{})}
	cm.queue.add(c)
	select {
	case <-c.done:
	case <-cm.queue.writerToken:
		cm.writeUntilDone(c)
	case <-ctx.Done():
		if cm.queue.withdraw(c) {
			return crm.Receipt{}, &crm.Error{Code: crm.CodeUnavailable, Op: c.req.Intent, Message: "nothing was changed", Err: ctx.Err()}
		}
		<-c.done
	}
	c.err = cm.repairer.handleCorruption(c.err)
	if c.err == nil {
		trace := cm.cfg.Tracer.ReportSave(ctx, tracing.Edit{Node: c.receipt.Node, Seq: c.receipt.Seq}, c.requestedAt)
		meter.Observe(cm.cfg.Metrics.ackTime.WithLabelValues("local"), cm.cfg.Now().Sub(c.requestedAt), trace)
	}
	return c.receipt, c.err
}

// writeUntilDone writes queued groups until c is written, and then releases the writer token.
func (cm *committer) writeUntilDone(c *commit) {
	defer func() { cm.queue.writerToken <- struct{}{} }()
	for !c.finished() {
		cm.writeGroup()
	}
}

func (c *commit) finished() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// writeGroup saves the queued requests to the journal with one fsync and then completes them. Requests that
// arrive while it validates the others join the group. Otherwise the first caller to return from a large group
// would get a transaction of its own, and the rest would wait for its fsync.
func (cm *committer) writeGroup() {
	group, err := cm.queue.fill(nil, nil), error(errWritePanicked)
	defer func() {
		for _, c := range group {
			if err != nil {
				c.receipt, c.err = crm.Receipt{}, fmt.Errorf("save edit: %w", err)
			}
			close(c.done)
		}
	}()
	var w *writer
	result := cm.files.editJournal(func(j *store.JournalTx, tx *store.Tx) (err error) {
		if w, err = cm.newWriter(j, tx); err != nil {
			return err
		}
		if err := w.markIfEmpty(); err != nil {
			return err
		}
		for i := 0; i < len(group); i++ {
			if group[i].err, err = w.process(group[i]); err != nil {
				return err
			}
			if i == len(group)-1 {
				group = cm.queue.fill(group, tx)
			}
		}
		return w.finish(group[0].requestedAt)
	})
	if errors.Is(result, errNothingToWrite) {
		result = nil
	} else if result == nil || isUnsynced(result) {
		cm.publishWrite(w)
	}
	err = result
}

// errWritePanicked is returned to the other requests of a group if writing it panics.
var errWritePanicked = &crm.Error{Code: crm.CodeInternal, Op: "save edit", Message: "the edit was not saved because of an internal error"}

// publishWrite updates metrics and the position, and notifies subscribers, once a group is visible in the
// journal.
func (cm *committer) publishWrite(w *writer) {
	cm.cfg.Metrics.batchSize.WithLabelValues("journal").Observe(float64(w.savedCount))
	cm.outbox.lowerMinPendingSeenRev(w.lowestSeenRev)
	if err := cm.outbox.refreshDepthAfterAppend(); err != nil {
		cm.cfg.Logger.Warn("failed to read the outbox size", "error", err)
	}
	cm.state.updatePosition(func(p *position) { p.lastSeq = w.identity.NextSeq - 1 })
	cm.subscribers.Publish(w.changed)
	notify(cm.wake.send)
}

// awaitDurable returns nil once everything visible in the journal is durable. Readers see an edit while
// its fsync is in progress, and after the fsync has failed.
func (cm *committer) awaitDurable(ctx context.Context) error {
	select {
	case <-cm.queue.writerToken:
		defer func() { cm.queue.writerToken <- struct{}{} }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// Beginning a writable transaction retries an fsync that failed earlier.
	err := cm.files.journal.Update(func(*store.JournalTx) error { return errNothingToWrite })
	if errors.Is(err, errNothingToWrite) {
		return nil
	}
	const message = "the disk has not confirmed the first attempt; retry with the same idempotency key"
	return &crm.Error{Code: crm.CodeUnsynced, Op: "replay edit", Message: message, Err: err}
}
