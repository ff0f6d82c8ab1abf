package master

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// errUnknownOutcome is wrapped by the error of a proposal that may still be committed. A push can safely
// be proposed again, because duplicates are ignored.
var errUnknownOutcome = syncserver.ErrOutcomeUnknown

// await starts a Raft call and waits for its result. If ctx ends first, the call continues in the
// background.
func await[F raft.Future](ctx context.Context, l *raftNode, start func() F) (F, error) {
	type result struct {
		future F
		err    error
	}
	results := make(chan result, 1)
	if !l.trackCall() {
		var zero F
		return zero, raft.ErrRaftShutdown
	}
	go func() {
		defer l.activeCalls.Done()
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

// trackCall adds a call to l.activeCalls. It returns false if the Raft node is closing.
func (l *raftNode) trackCall() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.closing:
		return false
	default:
		l.activeCalls.Add(1)
		return true
	}
}

// wrapError converts a Raft error into an error for the caller.
func (l *raftNode) wrapError(op string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return &crm.Error{Code: crm.CodeNoLeader, Op: op, Message: "this master is not the leader", Err: err}
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return &crm.Error{Code: crm.CodeUnavailable, Op: op, Message: "the leader is overloaded; nothing was changed", Err: err}
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown), errors.Is(err, errHalted),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return unknownOutcomeError(op, err)
	}
	return fmt.Errorf("%s: %w", op, err)
}

func unknownOutcomeError(op string, err error) error {
	const message = "the outcome is unknown; the request may still be committed"
	return &crm.Error{Code: crm.CodeTimeout, Op: op, Message: message, Err: errors.Join(errUnknownOutcome, err)}
}

// propose appends e to the Raft log and returns the results and the Raft index. A push has one result per
// mutation, up to the first with Gap, Fork or Fenced set. propose returns before the entry is committed to
// bbolt.
//
// The error has code no_leader on a follower, and too_large for an oversized entry. If the error wraps
// errUnknownOutcome, the entry may still be committed. Any other code means that every master rejected the
// entry.
func (l *raftNode) propose(ctx context.Context, e Entry) ([]MutationResult, uint64, error) {
	b, err := EncodeEntry(e)
	if err != nil {
		return nil, 0, err
	}
	start := l.cfg.Now()
	f, err := await(ctx, l, func() raft.ApplyFuture { return l.raft.Apply(b, proposeTimeout) })
	if err != nil {
		err = l.wrapError("propose entry", err)
		if _, coded := errors.AsType[*crm.Error](err); !coded {
			err = unknownOutcomeError("propose entry", err) // a failed append may have reached the disk and may be committed after a restart
		}
		return nil, 0, err
	}
	applyResult := f.Response().(ApplyResult)
	if observe := l.cfg.Observe.Decided; observe != nil {
		observe(l.cfg.Now().Sub(start))
	}
	if errors.Is(applyResult.Err, errHalted) {
		return nil, f.Index(), l.wrapError("propose entry", applyResult.Err)
	}
	return applyResult.Results, f.Index(), applyResult.Err
}

// awaitReadIndex returns nil if this master was the leader at some point during the call and everything
// committed before the call is in its database. A read that follows is linearizable.
//
// It reads the commit index, confirms leadership with a quorum, and waits for that index. There are two
// special cases. A new leader does not know its predecessor's commit index until an entry of its own term
// commits, so commitIndex uses a barrier. And if this master is elected between the first two steps, the
// index may be stale, so both steps must happen in the same term.
func (l *raftNode) awaitReadIndex(ctx context.Context) error {
	term, at, err := l.commitIndex(ctx)
	if err != nil {
		return l.wrapError("verify leader", err)
	}
	if err := l.confirmLeadership(ctx, term); err != nil {
		return l.wrapError("verify leader", err)
	}
	at, err = l.lastFSMIndex(at)
	if err != nil {
		return fmt.Errorf("verify leader: %w", err)
	}
	return l.waitIndex(ctx, at)
}

// commitIndex returns the current term and a commit index that is valid in that term.
func (l *raftNode) commitIndex(ctx context.Context) (term, at uint64, err error) {
	known := l.committedTerm.Load() // first, so that the commit index read below includes an entry of that term
	term, at = l.raft.CurrentTerm(), l.raft.CommitIndex()
	if term == known {
		return term, at, nil
	}
	var last raft.Log
	if err := l.log.GetLog(at, &last); err == nil && last.Term == term {
		l.committedTerm.Store(term)
		return term, at, nil
	}
	_, err = await(ctx, l, func() raft.Future { return l.raft.Barrier(proposeTimeout) })
	return term, l.raft.CommitIndex(), err
}

// confirmLeadership returns nil if this master was the leader in the given term at some point during the
// call.
func (l *raftNode) confirmLeadership(ctx context.Context, term uint64) error {
	check := l.raft.VerifyLeader
	servers, _, err := l.servers()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter }) {
		// VerifyLeader also counts responses from nonvoters. A barrier must be committed by voters.
		check = func() raft.Future { return l.raft.Barrier(proposeTimeout) }
	}
	if _, err := await(ctx, l, l.withPermits(ctx, 1, check)); err != nil {
		return err
	}
	if l.raft.CurrentTerm() != term {
		return raft.ErrNotLeader
	}
	return nil
}

// allPermits is the weight that acquires membershipSem exclusively, which blocks all leader verifications.
const allPermits = math.MaxInt64

// withPermits wraps a Raft call so that it holds the given number of membershipSem permits until it
// completes. This keeps leader verifications and removals of masters from running at the same time. A
// verification needs responses from the quorum as it was at the start, but Raft stops contacting a master
// that is removed meanwhile. If only the leader remained, the verification would never complete.
func (l *raftNode) withPermits(ctx context.Context, permits int64, start func() raft.Future) func() raft.Future {
	return func() raft.Future {
		if err := l.membershipSem.Acquire(ctx, permits); err != nil {
			return notStartedFuture{err}
		}
		defer l.membershipSem.Release(permits)
		f := start()
		_ = f.Error() // blocks until done; await reads the error again
		return f
	}
}

// A notStartedFuture is the future of a call that was never made.
type notStartedFuture struct{ err error }

func (f notStartedFuture) Error() error { return f.err }

// A noopRange is the range of log indexes (after, upTo], none of whose entries Raft passes to the FSM.
type noopRange struct{ after, upTo uint64 }

// lastFSMIndex returns the index of the last entry at or below the committed index upTo that Raft passes
// to the FSM. Raft does not pass on no-ops and barriers. An idle cluster may append a barrier for every
// read, so the last scanned range is cached.
func (l *raftNode) lastFSMIndex(upTo uint64) (uint64, error) {
	applied, at, cached := l.fsm.published().at.index, upTo, l.noopRange.Load()
	for ; at > applied; at-- {
		if cached != nil && at == cached.upTo {
			at = cached.after
			break
		}
		var e raft.Log
		err := l.log.GetLog(at, &e)
		if errors.Is(err, raft.ErrLogNotFound) {
			return applied, nil // truncated, so a snapshot already covers it
		}
		if err != nil {
			return 0, err
		}
		if e.Type == raft.LogCommand || e.Type == raft.LogConfiguration {
			break
		}
	}
	l.noopRange.Store(&noopRange{at, upTo})
	return at, nil
}
