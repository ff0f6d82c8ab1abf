package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/replica/internal/rebase"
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

// Commit saves an edit. When it returns a Receipt, the edit is fsynced locally, is visible to readers of
// this node, and will be decided by a master exactly once. A document number left empty in a new record is
// assigned here, from the site's series.
//
// The error is a *crm.Error with one of these codes:
//
//   - the code of the rule that the edit violates, validated as the master will but against local data;
//   - disk_full or another store code;
//   - too_large if the edit exceeds crm.EditLimit, or crm.MaxEdit when it is compressed;
//   - unavailable if the node has no data yet, or if ctx ends before the edit is written.
//
// After an error nothing was saved, with one exception. Code unsynced means that fsync failed: readers see
// the edit, but a crash may lose it until a later edit is acknowledged.
func (r *Replica) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	return r.committer.commit(ctx, req, nil)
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

// errNothingToWrite rolls back a transaction that has nothing to write.
var errNothingToWrite = errors.New("nothing to write")

// A writer saves one group in a journal transaction.
type writer struct {
	rebaser       *rebase.Rebaser
	j             *store.JournalTx
	tx            *store.Tx
	view          *store.Reader // the base with the overlay
	cfg           *Config
	clock         *syncproto.Clock
	identity      store.Identity
	baseRev       crm.Rev // revision of the base
	savedCount    int
	lowestSeenRev crm.Rev // lowest BaseVersion.Rev of the saved mutations; 0 if there is none
	changed       []crm.Change
}

func (cm *committer) newWriter(j *store.JournalTx, tx *store.Tx) (*writer, error) {
	if err := checkHasData(tx); err != nil {
		return nil, err
	}
	if cm.state.isJournalRolledBack() {
		return nil, notReadyError("the journal is older than the base because this disk was rolled back; retry after the node has reconnected to a master")
	}
	tx.ShareRecords()
	rb, err := cm.files.newRebaser(j, tx)
	if err != nil {
		return nil, err
	}
	id, err := j.Identity()
	if err != nil {
		return nil, err
	}
	baseRev, err := tx.Rev()
	return &writer{
		cfg: cm.cfg, clock: cm.clock,
		rebaser: rb, j: j, tx: tx, view: rb.Reader(), identity: id, baseRev: baseRev,
	}, err
}

// markIfEmpty marks an empty overlay as current, because a change of the base leaves such a journal untouched.
func (w *writer) markIfEmpty() error {
	if n, err := w.j.Pending(); n > 0 || err != nil || w.j.HasOverlay() {
		return err
	}
	return w.rebaser.MarkCurrent()
}

// finish makes the writes that a group needs only once. now is the time of its first request.
func (w *writer) finish(now time.Time) error {
	if w.savedCount == 0 {
		return errNothingToWrite
	}
	if err := w.j.ExpireKeys(now.UnixMilli()); err != nil {
		return err
	}
	return w.j.SetIdentity(w.identity)
}

// An evaluation is the local result of a request, before it is saved.
type evaluation struct {
	mutation *crm.Mutation
	encoded  []byte
	decision crm.Decision
}

// evaluate decides the request locally. A refusal, such as a validation error, fails only this request. A
// failure is a store error and fails the whole group.
func (w *writer) evaluate(req crm.Request) (result evaluation, refusal, failure error) {
	m := req.Mutation(w.identity.Node, w.rebaser.Lineage())
	m.Incarnation, m.Seq, m.Prev = w.identity.Incarnation, w.identity.NextSeq, w.identity.Chain
	m.HLC, m.Schema, m.KnownRev = w.clock.Tick(), w.view.Schema().Version, w.baseRev
	if m.Ops, failure = w.cfg.Business.Prepare(w.view, m.Intent, m.Ops, m.UTCOffset.Date(m.HLC.Time())); failure != nil {
		refusal, failure = splitError(failure)
		return result, refusal, failure
	}
	if err := w.resolveSeen(m); err != nil {
		refusal, failure = splitError(err)
		return result, refusal, failure
	}
	m.SetKnownRev(w.baseRev)
	encoded := crm.AppendMutation(nil, m)
	if refusal := checkDecodable(m, encoded); refusal != nil {
		return result, refusal, nil
	}
	dec, err := w.rebaser.Decide(m)
	if err != nil {
		refusal, failure = splitError(err)
		return result, refusal, failure
	}
	return evaluation{m, encoded, dec}, dec.TrialErr(m.Intent), nil
}

// process validates the request against the state left by the previous ones, and saves it.
// refusal and failure have the same meaning as for evaluate.
func (w *writer) process(c *commit) (refusal, failure error) {
	if err := w.checkIdempotencyKey(c); err != nil {
		return err, nil
	}
	result, refusal, failure := w.evaluate(c.req)
	if refusal != nil || failure != nil {
		return refusal, failure
	}
	m, encoded, dec := result.mutation, result.encoded, result.decision
	if err := w.checkSize(m, encoded); err != nil {
		return err, nil
	}
	numbered, err := w.assignNumbers(m)
	if err != nil {
		return nil, err
	}
	if numbered {
		if dec, err = w.rebaser.Decide(m); err != nil {
			return nil, err
		}
		if err := dec.TrialErr(m.Intent); err != nil {
			return nil, fmt.Errorf("validate with the assigned document number: %w", err)
		}
		encoded = crm.AppendMutation(encoded[:0], m)
	}
	return nil, w.save(c, m, encoded, dec)
}

// checkSize refuses an edit that is too large. A push cannot resume within an edit, so long text must not make it
// larger on the wire than any other edit can be.
func (w *writer) checkSize(m *crm.Mutation, encoded []byte) error {
	size, limit := w.sizeWithNumbers(m, encoded), crm.EditLimit(w.view.Schema(), m.Intent, m.Ops)
	switch {
	case size > limit:
		message := fmt.Sprintf("the edit is %d bytes, over the limit of %d; split it into smaller edits", size, limit)
		return &crm.Error{Code: crm.CodeTooLarge, Op: m.Intent, Message: message}
	case !syncproto.FitsCompressed(encoded, crm.MaxEdit):
		return &crm.Error{Code: crm.CodeTooLarge, Op: m.Intent, Message: "the text is too long; shorten it, or attach it as a file"}
	}
	return nil
}

// splitError classifies err as a refusal, which fails one request, or a failure, which fails the whole
// group. A corrupt record is a refusal, because the other requests can still read their records.
func splitError(err error) (refusal, failure error) {
	if _, corrupt := errors.AsType[*store.CorruptRecordError](err); corrupt {
		return err, nil
	}
	return nil, err
}

// checkDecodable rejects a mutation that a master could not decode, because it would block all later ones.
// The size limit is checked elsewhere.
func checkDecodable(m *crm.Mutation, encoded []byte) error {
	if len(encoded) > crm.MaxMutation {
		return nil
	}
	if _, err := crm.DecodeMutation(encoded); err != nil {
		return &crm.Error{Code: crm.CodeInvalid, Op: strings.ToValidUTF8(m.Intent, "?"), Message: "the edit cannot be sent", Err: err}
	}
	return nil
}

// save appends the mutation to the outbox and writes its results to the overlay.
func (w *writer) save(c *commit, m *crm.Mutation, encoded []byte, dec crm.Decision) error {
	chain := crm.Chain(m.Prev, encoded)
	if err := w.j.Append(store.Entry{Seq: m.Seq, SavedAtMillis: c.requestedAt.UnixMilli(), Chain: chain, Bytes: encoded}); err != nil {
		return err
	}
	if err := w.rebaser.Add(m.Seq, dec); err != nil {
		return err
	}
	if err := putIdempotencyKey(w.j, m, c.requestedAt.UnixMilli()); err != nil {
		return err
	}
	if c.extraWrite != nil {
		if err := c.extraWrite(w.j); err != nil {
			return err
		}
	}
	w.identity.NextSeq, w.identity.Chain, w.identity.HLC = m.Seq+1, chain, m.HLC
	w.savedCount++
	w.lowestSeenRev = lowestSeenRevWith(w.lowestSeenRev, m)
	for _, rec := range dec.Writes {
		w.changed = append(w.changed, crm.Change{Entity: rec.Entity, Record: rec.ID, Rev: crm.Pending, Deleted: rec.Deleted})
	}
	c.receipt = crm.Receipt{Node: m.Node, Seq: m.Seq}
	return nil
}
