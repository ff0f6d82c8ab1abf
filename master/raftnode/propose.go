package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// await starts a Raft call and waits for its result. If ctx ends first, the call continues in the
// background.
func await[F raft.Future](ctx context.Context, rn *Node, start func() F) (F, error) {
	type result struct {
		future F
		err    error
	}
	results := make(chan result, 1)
	if !rn.trackCall() {
		var zero F
		return zero, raft.ErrRaftShutdown
	}
	go func() {
		defer rn.activeCalls.Done()
		f := start()
		results <- result{f, f.Error()}
	}()
	select {
	case res := <-results:
		return res.future, res.err
	case <-ctx.Done():
		var zero F
		return zero, ctx.Err()
	}
}

// trackCall adds a call to rn.activeCalls. It returns false if the Raft node is closing.
func (rn *Node) trackCall() bool {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	select {
	case <-rn.closing:
		return false
	default:
		rn.activeCalls.Add(1)
		return true
	}
}

// wrapError converts a Raft error into an error for the caller.
func (rn *Node) wrapError(op string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return &crm.Error{Code: crm.CodeNoLeader, Op: op, Message: "this master is not the leader", Err: err}
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return &crm.Error{Code: crm.CodeUnavailable, Op: op, Message: "the leader is overloaded; nothing was changed", Err: err}
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown), errors.Is(err, fsm.ErrHalted),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return unknownOutcomeError(op, err)
	}
	return fmt.Errorf("%s: %w", op, err)
}

func unknownOutcomeError(op string, err error) error {
	const message = "the outcome is unknown; the request may still be committed"
	return &crm.Error{Code: crm.CodeTimeout, Op: op, Message: message, Err: errors.Join(syncserver.ErrOutcomeUnknown, err)}
}

// Propose appends e to the Raft log and returns the results and the Raft index. A push has one result per
// mutation, up to the first with Gap, Fork or Fenced set. Propose returns before the entry is committed to
// bbolt.
//
// The error has code no_leader on a follower, and too_large for an oversized entry. If the error wraps
// syncserver.ErrOutcomeUnknown, the entry may still be committed. Any other code means that every master rejected the
// entry.
func (rn *Node) Propose(ctx context.Context, e fsm.Entry) ([]fsm.MutationResult, uint64, error) {
	b, err := fsm.EncodeEntry(e)
	if err != nil {
		return nil, 0, err
	}
	if _, isPush := e.(fsm.PushEntry); isPush {
		rn.pushesInFlight.Add(1)
		defer rn.pushesInFlight.Add(-1)
	}
	start := rn.cfg.Now()
	f, err := await(ctx, rn, func() raft.ApplyFuture { return rn.raft.Apply(b, proposeTimeout) })
	if err != nil {
		err = rn.wrapError("propose entry", err)
		if _, coded := errors.AsType[*crm.Error](err); !coded {
			err = unknownOutcomeError("propose entry", err) // a failed append may have reached the disk and may be committed after a restart
		}
		return nil, 0, err
	}
	result := f.Response().(fsm.ApplyResult)
	if observe := rn.cfg.Observe.Decided; observe != nil {
		observe(rn.cfg.Now().Sub(start))
	}
	if errors.Is(result.Err, fsm.ErrHalted) {
		return nil, f.Index(), rn.wrapError("propose entry", result.Err)
	}
	return result.Results, f.Index(), result.Err
}

// RetryDelay is the delay before a request with an unknown outcome is retried. A leader change ends the
// delay early.
const RetryDelay = 250 * time.Millisecond

// Retry calls try until it succeeds, fails permanently, or ctx ends. Between attempts it waits for a
// leader change or for RetryDelay.
func (rn *Node) Retry(ctx context.Context, try func() error) error {
	for {
		changed := rn.LeaderChanged()
		err := try()
		if err == nil || !syncserver.IsTransient(err) || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-changed:
		case <-time.After(RetryDelay):
		}
	}
}
