package raftnode

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// keyErasedRev is the key in Raft's stable store for the revision up to which this master has erased old
// data.
const keyErasedRev = "tradepost/erased"

// CompactAndScrub erases the overwritten and deleted data up to rev from the log, the seed copy and the database.
// Calls must not overlap. An error with code unavailable means that the caller should retry later.
func (rn *Node) CompactAndScrub(ctx context.Context, rev crm.Rev) error {
	erasedRev, err := stableUint64(rn.log, keyErasedRev)
	if err != nil || erasedRev >= uint64(rev) {
		return err
	}
	if err := rn.WaitRev(ctx, rev); err != nil {
		return err
	}
	at := rn.fsm.Applied()
	if rn.truncatedToRev < rev { // skipped when only the wipe is being retried: truncating again would drop entries that followers need
		if err := rn.ensureEntryAfter(ctx, at); err != nil {
			return err
		}
		if err := rn.truncateLog(at); err != nil {
			return err
		}
		rn.truncatedToRev = rev
	}
	rn.seeds.drop()
	if err := rn.data.Wipe(ctx); err != nil {
		return err
	}
	return rn.log.SetUint64([]byte(keyErasedRev), uint64(rev))
}

// ensureEntryAfter makes sure that the log has an entry after index, because Raft's log must never be
// empty. If necessary, it asks the leader to append a checkpoint entry.
func (rn *Node) ensureEntryAfter(ctx context.Context, index uint64) error {
	last, err := rn.log.LastIndex()
	if err != nil || last > index {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, addr, self := rn.Leader()
	switch {
	case self:
		_, _, err = rn.Propose(ctx, fsm.StateEntry{})
	case addr == "":
		err = rn.retryEraseError("no cluster leader")
	default:
		err = rn.Forward(ctx, addr, fsm.StateEntry{})
	}
	if err != nil {
		return err
	}
	return rn.fsm.wait(ctx, "the next entry", func(p fsm.State) bool { return p.Applied.Index > index })
}

// truncateLog drops the entries up to index from the log, and removes their bytes from its files.
func (rn *Node) truncateLog(index uint64) error {
	last, err := rn.log.LastIndex()
	if err != nil {
		return err
	}
	original := rn.raft.ReloadableConfig()
	truncating := original
	truncating.TrailingLogs = last - index
	if err := rn.raft.ReloadConfig(truncating); err != nil {
		return err
	}
	err = rn.raft.Snapshot().Error()
	if err := errors.Join(err, rn.raft.ReloadConfig(original)); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "truncate the raft log", Message: "will retry", Err: err}
	}
	first, err := rn.log.FirstIndex()
	if err != nil {
		return err
	}
	if first <= index {
		return rn.retryEraseError("the raft log was not truncated")
	}
	return raftlog.Compact(rn.rawLog)
}

func (rn *Node) retryEraseError(reason string) error {
	return &crm.Error{Code: crm.CodeUnavailable, Op: "erase old data", Item: rn.cfg.Dir, Message: reason + "; will retry"}
}

// stableUint64 reads a number from Raft's stable store. It returns 0 if the key was never set.
func stableUint64(log raft.StableStore, name string) (uint64, error) {
	n, err := log.GetUint64([]byte(name))
	if err != nil && err.Error() == "not found" { // hashicorp/raft has no sentinel error for this
		return 0, nil
	}
	return n, err
}
