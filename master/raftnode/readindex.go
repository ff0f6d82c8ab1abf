package raftnode

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/hashicorp/raft"
)

// AwaitReadIndex returns nil if this master was the leader at some point during the call and everything
// committed before the call is in its database. A read that follows is linearizable.
//
// It reads the commit index, confirms leadership with a quorum, and waits for that index. There are two
// special cases. A new leader does not know its predecessor's commit index until an entry of its own term
// commits, so commitIndex uses a barrier. And if this master is elected between the first two steps, the
// index may be stale, so both steps must happen in the same term.
func (rn *Node) AwaitReadIndex(ctx context.Context) error {
	term, at, err := rn.commitIndex(ctx)
	if err != nil {
		return rn.wrapError("verify leader", err)
	}
	if err := rn.confirmLeadership(ctx, term); err != nil {
		return rn.wrapError("verify leader", err)
	}
	at, err = rn.lastFSMIndex(at)
	if err != nil {
		return fmt.Errorf("verify leader: %w", err)
	}
	return rn.WaitIndex(ctx, at)
}

// commitIndex returns the current term and a commit index that is valid in that term.
func (rn *Node) commitIndex(ctx context.Context) (term, at uint64, err error) {
	known := rn.committedTerm.Load() // first, so that the commit index read below includes an entry of that term
	term, at = rn.raft.CurrentTerm(), rn.raft.CommitIndex()
	if term == known {
		return term, at, nil
	}
	var last raft.Log
	if err := rn.log.GetLog(at, &last); err == nil && last.Term == term {
		rn.committedTerm.Store(term)
		return term, at, nil
	}
	_, err = await(ctx, rn, func() raft.Future { return rn.raft.Barrier(proposeTimeout) })
	return term, rn.raft.CommitIndex(), err
}

// confirmLeadership returns nil if this master was the leader in the given term at some point during the
// call.
func (rn *Node) confirmLeadership(ctx context.Context, term uint64) error {
	check := rn.raft.VerifyLeader
	servers, _, err := rn.Servers()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter }) {
		// VerifyLeader also counts responses from nonvoters. A barrier must be committed by voters.
		check = func() raft.Future { return rn.raft.Barrier(proposeTimeout) }
	}
	if _, err := await(ctx, rn, rn.withPermits(ctx, 1, check)); err != nil {
		return err
	}
	if rn.raft.CurrentTerm() != term {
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
func (rn *Node) withPermits(ctx context.Context, permits int64, start func() raft.Future) func() raft.Future {
	return func() raft.Future {
		if err := rn.membershipSem.Acquire(ctx, permits); err != nil {
			return notStartedFuture{err}
		}
		defer rn.membershipSem.Release(permits)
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
func (rn *Node) lastFSMIndex(upTo uint64) (uint64, error) {
	applied, at, cached := rn.fsm.Applied(), upTo, rn.noopRange.Load()
	for ; at > applied; at-- {
		if cached != nil && at == cached.upTo {
			at = cached.after
			break
		}
		var e raft.Log
		err := rn.log.GetLog(at, &e)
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
	rn.noopRange.Store(&noopRange{at, upTo})
	return at, nil
}
