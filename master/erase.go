package master

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// keyErasedRev is the key in Raft's stable store for the revision up to which this master has erased old
// data.
const keyErasedRev = "tradepost/erased"

// CompactAndScrub erases from this master's files all data up to rev that has since been overwritten or
// deleted. It truncates the Raft log, whose entries contain user data, and overwrites free space in the
// database. Masters that lag behind the truncation point receive a snapshot instead. It does nothing if
// rev was already erased. Calls must not overlap. An error with code unavailable means that the caller
// should retry later.
func (m *Master) CompactAndScrub(ctx context.Context, rev crm.Rev) error {
	return m.raftNode.compactAndScrub(ctx, rev)
}

func (l *raftNode) compactAndScrub(ctx context.Context, rev crm.Rev) error {
	erasedRev, err := stableUint64(l.log, keyErasedRev)
	if err != nil || erasedRev >= uint64(rev) {
		return err
	}
	if err := l.waitRev(ctx, rev); err != nil {
		return err
	}
	at := l.fsm.published().at.index
	if l.truncatedToRev < rev { // skipped when only the wipe is being retried: truncating again would drop entries that followers need
		if err := l.ensureEntryAfter(ctx, at); err != nil {
			return err
		}
		if err := l.truncateLog(at); err != nil {
			return err
		}
		l.truncatedToRev = rev
	}
	l.seeds.drop()
	if err := l.data.Wipe(ctx); err != nil {
		return err
	}
	return l.log.SetUint64([]byte(keyErasedRev), uint64(rev))
}

// ensureEntryAfter makes sure that the log has an entry after index, because Raft's log must never be
// empty. If necessary, it asks the leader to append a checkpoint entry.
func (l *raftNode) ensureEntryAfter(ctx context.Context, index uint64) error {
	last, err := l.log.LastIndex()
	if err != nil || last > index {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, addr, self := l.leader()
	switch {
	case self:
		_, _, err = l.propose(ctx, StateEntry{})
	case addr == "":
		err = l.retryEraseError("no cluster leader")
	default:
		err = l.forward(ctx, addr, StateEntry{})
	}
	if err != nil {
		return err
	}
	return l.fsm.wait(ctx, "the next entry", func(p published) bool { return p.at.index > index })
}

// truncateLog drops the entries up to index from the log, and removes their bytes from its files.
func (l *raftNode) truncateLog(index uint64) error {
	last, err := l.log.LastIndex()
	if err != nil {
		return err
	}
	original := l.raft.ReloadableConfig()
	truncating := original
	truncating.TrailingLogs = last - index
	if err := l.raft.ReloadConfig(truncating); err != nil {
		return err
	}
	err = l.raft.Snapshot().Error()
	if err := errors.Join(err, l.raft.ReloadConfig(original)); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "truncate the raft log", Message: "will retry", Err: err}
	}
	first, err := l.log.FirstIndex()
	if err != nil {
		return err
	}
	if first <= index {
		return l.retryEraseError("the raft log was not truncated")
	}
	return raftlog.Compact(l.rawLog)
}

func (l *raftNode) retryEraseError(reason string) error {
	return &crm.Error{Code: crm.CodeUnavailable, Op: "erase old data", Item: l.cfg.Dir, Message: reason + "; will retry"}
}

// stableUint64 reads a number from Raft's stable store. It returns 0 if the key was never set.
func stableUint64(log raft.StableStore, name string) (uint64, error) {
	n, err := log.GetUint64([]byte(name))
	if err != nil && err.Error() == "not found" { // hashicorp/raft has no sentinel error for this
		return 0, nil
	}
	return n, err
}
