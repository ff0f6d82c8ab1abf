package master

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/internal/meter"
	"github.com/tradepost-crm/tradepost/internal/tracing"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftnode"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// commitQueueSize is the capacity of the committer's queue. Further callers block.
const commitQueueSize = 1024

// leaderTimeout is how long a request waits for a leader before it fails.
const leaderTimeout = 10 * time.Second

// A committer turns this master's own edits into mutations and submits them to the leader.
//
// One batch is in flight at a time. Callers that arrive meanwhile share the next batch. If the outcome is
// unknown, the same bytes are resubmitted until the cluster reports it. Each process start gets a new
// incarnation, so a mutation still in flight from an earlier process cannot take a sequence number that
// this process assigns.
type committer struct {
	*base
	upstream *upstream

	clock   *syncproto.Clock
	queue   chan *commitRequest
	stopped chan struct{} // closed when run has returned

	callers  atomic.Int64  // calls of Commit in progress
	gathered chan struct{} // signaled when all of them may be queued; see gather

	// Owned by the goroutine that calls run:
	admitted    bool
	incarnation crm.Incarnation
	nextSeq     crm.Seq        // sequence number of the next mutation
	chain       crm.ChainHash  // chain hash after the previous mutation
	carriedOver *commitRequest // a request that did not fit into the previous batch
}

// A commitRequest is a request that is waiting for its outcome.
type commitRequest struct {
	request crm.Request
	stage   atomic.Int32
	receipt crm.Receipt // set before stage becomes stageSequenced
	result  chan commitResult
}

// The stages of a commitRequest. The committer and the caller both try to move it out of stageWaiting, so
// a request is either submitted or abandoned, never both.
const (
	stageWaiting   = 0
	stageSequenced = 1 // it has a sequence number
	stageAbandoned = 2 // its caller stopped waiting
)

type commitResult struct {
	outcome crm.Outcome
	err     error
}

func newCommitter(b *base, u *upstream) *committer {
	return &committer{
		base:     b,
		upstream: u,
		clock:    &syncproto.Clock{Now: b.cfg.Now},
		queue:    make(chan *commitRequest, commitQueueSize),
		stopped:  make(chan struct{}),
		gathered: make(chan struct{}, 1),
	}
}

// Commit submits an edit and waits for its outcome. If the error is nil, the edit is committed, a
// crm.Local read at this master sees it, and the Receipt holds its Outcome. A document number left empty
// in a new record is assigned from the masters' series when the edit is applied.
//
// Errors are *crm.Error with one of these codes:
//
//   - the code of the rule that the edit violates: nothing was changed. If the rejection was logged, the
//     Receipt holds its Outcome.
//   - no_leader, unavailable or too_large: nothing was changed.
//   - timeout: ctx ended or the master stopped first. The edit may have been committed; Await
//     returns the outcome for the Receipt's Seq.
func (c *committer) Commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	c.enter()
	defer c.leave()
	start := c.now()
	if err := c.precheck(ctx, req); err != nil {
		return crm.Receipt{}, err
	}
	r, err := c.commit(ctx, req)
	if err != nil {
		return r, err
	}
	trace := c.cfg.Tracer.ReportSave(ctx, tracing.Edit{Node: r.Node, Seq: r.Seq}, start)
	meter.Observe(c.cfg.Metrics.ackDuration.WithLabelValues("cluster"), c.now().Sub(start), trace)
	return r, r.Outcome.Err(req.Intent)
}

// precheck rejects an invalid edit without a Raft round trip. Recently applied entries may not be
// committed to the database yet, so a failed check is repeated once they are.
func (c *committer) precheck(ctx context.Context, req crm.Request) error {
	if _, err := c.Try(ctx, req); err == nil {
		return nil
	}
	if err := c.raftNode.WaitRev(ctx, c.raftNode.Evaluated()); err != nil {
		return err
	}
	_, err := c.Try(ctx, req)
	return err
}

// Try evaluates an edit against the current state without changing anything. New records have no document
// number yet. It returns the error of any rule that the edit violates.
func (c *committer) Try(_ context.Context, req crm.Request) (dec crm.Decision, err error) {
	err = c.raftNode.DB().View(func(tx *store.Tx) error {
		tx.ShareRecords()
		head, err := tx.Rev()
		if err != nil {
			return err
		}
		lineage, err := tx.Lineage()
		if err != nil {
			return err
		}
		home, err := fsm.MasterHome(tx, c.id.Site)
		if err != nil {
			return err
		}
		mut := req.Mutation(c.node, lineage)
		now := crm.NewHLC(c.nowMillis())
		mut.Seq, mut.Schema, mut.HLC = crm.Seq(crm.Pending), tx.Schema().Version, now
		if mut.Ops, err = c.cfg.Business.Prepare(tx, mut.Intent, mut.Ops, mut.UTCOffset.Date(now.Time())); err != nil {
			return err
		}
		dec, err = decide.Decide(tx, mut, decide.Env{
			Rev:      head + 1,
			HLC:      now,
			Site:     c.id.Site,
			Home:     home,
			AtMaster: true,
			Lineage:  lineage,
			Business: c.cfg.Business,
		})
		if err != nil {
			return err
		}
		return dec.TrialErr(req.Intent)
	})
	return dec, err
}

// commit returns once the edit is applied and visible to this master's readers. A rejection is reported in
// the Receipt, not as an error.
func (c *committer) commit(ctx context.Context, req crm.Request) (crm.Receipt, error) {
	pending := &commitRequest{request: req, result: make(chan commitResult, 1)}
	unavailable := func(cause error) (crm.Receipt, error) {
		return crm.Receipt{}, &crm.Error{Code: crm.CodeUnavailable, Op: req.Intent, Message: "nothing was changed", Err: cause}
	}
	// check ctx first, because the select below picks at random if both the queue and ctx are ready
	if err := ctx.Err(); err != nil {
		return unavailable(err)
	}
	select {
	case c.queue <- pending:
		c.wakeGather()
	case <-ctx.Done():
		return unavailable(ctx.Err())
	case <-c.stopped:
		return unavailable(errStopped)
	}
	var cause error
	select {
	case result := <-pending.result:
		return c.finish(ctx, pending, result)
	case <-ctx.Done():
		cause = ctx.Err()
	case <-c.stopped:
		cause = errStopped
	}
	if pending.stage.CompareAndSwap(stageWaiting, stageAbandoned) {
		return unavailable(cause)
	}
	select {
	case result := <-pending.result:
		return c.finish(ctx, pending, result)
	default:
		const message = "the edit was submitted and its outcome is not known yet"
		return pending.receipt, &crm.Error{Code: crm.CodeTimeout, Op: req.Intent, Message: message, Err: cause}
	}
}

var errStopped = errors.New("this master is stopping")

// finish waits until the decision is readable. It runs in the caller's goroutine, so the committer can
// submit the next batch meanwhile.
func (c *committer) finish(ctx context.Context, pending *commitRequest, result commitResult) (crm.Receipt, error) {
	if crm.CodeOf(result.err) == crm.CodeTimeout {
		return pending.receipt, result.err
	}
	if result.err != nil {
		return crm.Receipt{}, result.err
	}
	pending.receipt.Outcome = &result.outcome
	if err := c.awaitReadable(ctx, result.outcome.Rev); err != nil && result.outcome.Applied() {
		const message = "the edit is saved but not yet readable on this master; do not retry it"
		return pending.receipt, &crm.Error{Code: crm.CodeTimeout, Op: pending.request.Intent, Message: message, Err: err}
	}
	return pending.receipt, nil
}

// awaitReadable returns once rev is committed to this master's store.
func (c *committer) awaitReadable(ctx context.Context, rev crm.Rev) error {
	for {
		changed := c.raftNode.Changed()
		if c.raftNode.Head() >= rev {
			return nil
		}
		c.raftNode.RequestImmediateCommit()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-c.stopped:
			return errStopped
		}
	}
}

// run submits batches one at a time until ctx ends.
func (c *committer) run(ctx context.Context) error {
	defer close(c.stopped)
	for {
		first := c.carriedOver
		c.carriedOver = nil
		if first == nil {
			select {
			case <-ctx.Done():
				return nil
			case first = <-c.queue:
			}
		}
		if err := c.ensureAdmitted(ctx); err != nil {
			first.fail(err)
			continue
		}
		c.gather(ctx, first)
		b, err := c.newBatch()
		if err != nil {
			first.fail(err)
			continue
		}
		c.fillBatch(b, first)
		c.submit(ctx, b)
	}
}

func (pending *commitRequest) fail(err error) { pending.result <- commitResult{err: err} }

// ensureAdmitted obtains a new incarnation from the leader, unless the committer already has one.
func (c *committer) ensureAdmitted(ctx context.Context) error {
	if c.admitted {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	h := &syncproto.Hello{
		ProtoMin: syncproto.MinVersion,
		ProtoMax: c.cfg.Protocol,
		Cluster:  c.id.Cluster,
		Node:     c.node,
		NextSeq:  1,
		Sent:     c.nowMillis(),
	}
	var f syncproto.Frame
	err := c.raftNode.Retry(ctx, func() (err error) {
		f, err = c.upstream.Handshake(ctx, h)
		if busy, ok := f.(*syncproto.Busy); ok { // such as from a former leader that has just restarted
			return &crm.Error{Code: crm.CodeNoLeader, Op: "edit", Message: busy.Reason}
		}
		return err
	})
	if err != nil {
		return err
	}
	switch f := f.(type) {
	case *syncproto.Welcome:
		c.admitted, c.incarnation, c.nextSeq, c.chain = true, f.Incarnation, f.LastSeq+1, f.LastHash
		return c.raftNode.WaitRev(ctx, f.Head)
	case *syncproto.Frozen:
		return &crm.Error{Code: crm.CodeFrozen, Op: "edit", Message: f.Reason}
	case *syncproto.Refused:
		return &crm.Error{Code: f.Code, Op: "edit", Message: f.Message}
	}
	return syncserver.UnexpectedFrameError(f)
}

// pollQueue returns the next queued request without blocking, or nil if the queue is empty.
func (c *committer) pollQueue() *commitRequest {
	select {
	case pending := <-c.queue:
		return pending
	default:
		return nil
	}
}

// submit sends a batch to the leader, retries until its outcome is known, and replies to its callers.
func (c *committer) submit(ctx context.Context, b *batch) {
	if len(b.requests) == 0 {
		return
	}
	maybeLogged := false // true once the batch may be in some master's Raft log
	leaderWait, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for {
		changed := c.raftNode.LeaderChanged()
		c.raftNode.RequestImmediateCommit() // now, so that the commit overlaps with the delivery of the outcomes
		r, err := c.upstream.Submit(ctx, b.submission)
		maybeLogged = maybeLogged || errors.Is(err, syncserver.ErrOutcomeUnknown)
		if err == nil {
			if b = c.handleReply(ctx, b, r, maybeLogged); b == nil {
				return
			}
			continue
		}
		giveUp := !syncserver.IsTransient(err) || leaderWait.Err() != nil
		if ctx.Err() != nil || giveUp && !maybeLogged {
			c.fail(b, err, maybeLogged)
			return
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(raftnode.RetryDelay):
		}
	}
}

// fail returns one error to all callers of a batch. If no master has seen the batch, its sequence numbers are
// reused. If the batch may be in a Raft log or was rejected, the committer must be admitted again to learn
// its last sequence number from the leader.
func (c *committer) fail(b *batch, err error, maybeLogged bool) {
	if maybeLogged || !syncserver.IsTransient(err) {
		c.admitted = false
	}
	if maybeLogged {
		err = &crm.Error{Code: crm.CodeTimeout, Op: "edit", Message: "the outcome is unknown; the edit may still be committed", Err: err}
	}
	for _, pending := range b.requests {
		pending.fail(err)
	}
}

// handleReply replies to the callers whose mutations the leader accepted. It returns the rest of the batch
// to resubmit, or nil.
func (c *committer) handleReply(ctx context.Context, b *batch, r syncserver.Reply, maybeLogged bool) *batch {
	done, rest := b.split(r.LastSeq, c.chain)
	c.nextSeq, c.chain = c.nextSeq+crm.Seq(len(done.requests)), done.chain
	c.sendOutcomes(ctx, done, r)
	switch {
	case len(rest.requests) == 0:
	case r.Frozen:
		c.admitted = false
		c.fail(rest, &crm.Error{Code: crm.CodeFrozen, Op: "edit", Message: syncserver.FrozenAdvice(c.node)}, maybeLogged)
	case !r.Logged() || len(done.requests) == 0:
		c.admitted = false
		c.fail(rest, &crm.Error{Code: crm.CodeFenced, Op: "edit", Message: "another process is running with this master's node ID"}, maybeLogged)
	default:
		return rest
	}
	return nil
}

// sendOutcomes sends each caller of an applied batch its outcome.
func (c *committer) sendOutcomes(ctx context.Context, b *batch, r syncserver.Reply) {
	if len(b.requests) == 0 {
		return
	}
	outcomes, err := c.outcomes(ctx, b, r)
	for i, pending := range b.requests {
		if err != nil {
			const message = "the edit is committed, but this master does not have its outcome yet"
			pending.fail(&crm.Error{Code: crm.CodeTimeout, Op: "edit", Message: message, Err: err})
			continue
		}
		pending.result <- commitResult{outcome: outcomes[i]}
	}
}

// Await returns the outcome of one of this master's own mutations once it is applied and visible to this
// master's readers. A rejection is an outcome, not an error: see [crm.Outcome.Err].
func (c *committer) Await(ctx context.Context, seq crm.Seq) (o crm.Outcome, err error) {
	err = c.raftNode.WaitFor(ctx, fmt.Sprintf("the outcome of edit %d", seq), func(tx *store.Tx) (bool, error) {
		st, _, err := tx.Node(c.node)
		if err != nil || st.LastSeq < seq {
			return false, err
		}
		o, err = decidedOutcome(tx, c.node, seq, nil)
		return true, err
	})
	return o, err
}

// Outcome returns the outcome of one of this master's own edits. ok is false if this master has not
// applied the edit yet.
func (c *committer) Outcome(seq crm.Seq) (o crm.Outcome, ok bool, err error) {
	err = c.raftNode.DB().View(func(tx *store.Tx) error {
		st, _, err := tx.Node(c.node)
		if err != nil || st.LastSeq < seq {
			return err
		}
		ok = true
		o, err = decidedOutcome(tx, c.node, seq, nil)
		return err
	})
	return o, ok, err
}
