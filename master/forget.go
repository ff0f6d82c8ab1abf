package master

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// keyForgotten names, among Raft's variables, the Rev up to which this master has forgotten.
const keyForgotten = "tradepost/forgotten"

// Forget leaves no byte in this master's files of what was decided up to rev and does not stand
// any more: the Raft log is cut off behind it, whose entries have what people wrote, and free space
// is overwritten. Other masters that lag behind the cut fetch the records in place of the entries.
// It does nothing if that was done before. One call at a time. The error is of code unavailable if it is to be called
// again later.
func (m *Master) Forget(ctx context.Context, rev crm.Rev) error {
	return m.ledger.forget(ctx, rev)
}

func (l *ledger) forget(ctx context.Context, rev crm.Rev) error {
	done, err := variable(l.log, keyForgotten)
	if err != nil || done >= uint64(rev) {
		return err
	}
	if err := l.waitRev(ctx, rev); err != nil {
		return err
	}
	at := l.fsm.published().at.index
	if l.cutFor < rev { // else only the file was in use, and others would lose entries for nothing
		if err := l.outlive(ctx, at); err != nil {
			return err
		}
		if err := l.cut(at); err != nil {
			return err
		}
		l.cutFor = rev
	}
	l.seeds.drop()
	if err := l.data.Wipe(ctx); err != nil {
		return err
	}
	return l.log.SetUint64([]byte(keyForgotten), uint64(rev))
}

// outlive makes sure that the log goes on behind the entry at index, for Raft is never left
// without one: it has the leader log a mark.
func (l *ledger) outlive(ctx context.Context, index uint64) error {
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
		err = l.unforgotten("no master leads")
	default:
		err = l.passOn(ctx, addr, StateEntry{})
	}
	if err != nil {
		return err
	}
	return l.fsm.wait(ctx, "the next entry", func(p published) bool { return p.at.index > index })
}

// cut drops the entries up to index from the log, and their bytes from its files.
func (l *ledger) cut(index uint64) error {
	last, err := l.log.LastIndex()
	if err != nil {
		return err
	}
	usual := l.raft.ReloadableConfig()
	short := usual
	short.TrailingLogs = last - index
	if err := l.raft.ReloadConfig(short); err != nil {
		return err
	}
	err = l.raft.Snapshot().Error()
	if err := errors.Join(err, l.raft.ReloadConfig(usual)); err != nil {
		return &crm.Error{Code: crm.CodeUnavailable, Op: "cut the raft log", Message: "it will be tried again", Err: err}
	}
	first, err := l.log.FirstIndex()
	if err != nil {
		return err
	}
	if first <= index {
		return l.unforgotten("the raft log was not cut off")
	}
	return raftlog.Renew(l.files)
}

func (l *ledger) unforgotten(why string) error {
	return &crm.Error{Code: crm.CodeUnavailable, Op: "forget", Item: l.cfg.Dir, Message: why + "; it will be tried again"}
}

// variable returns one of Raft's variables, 0 if it was never set.
func variable(log raft.StableStore, name string) (uint64, error) {
	n, err := log.GetUint64([]byte(name))
	if err != nil && err.Error() == "not found" { // as hashicorp/raft tells it
		return 0, nil
	}
	return n, err
}
