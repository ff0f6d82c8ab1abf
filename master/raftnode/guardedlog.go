package raftnode

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// A guardedLog is the log store that Raft uses. It times writes, and stops this master whenever Raft could
// otherwise continue with an unreliable log:
//
//   - A failed write may have reached the disk, or may still reach it. No further writes are allowed after
//     one.
//   - Entries are verified when they are stored and when they are read, so corruption neither enters the
//     log nor spreads to healthy masters.
//   - If the leader replaces entries that this master has already applied, the masters have diverged.
//   - If a snapshot replaces a longer log, Raft keeps a last index that no longer exists and rejects every
//     later entry (hashicorp/raft issue 697). A restart fixes that.
type guardedLog struct {
	raftlog.Store
	cfg      Config
	watch    *watchdog
	applied  func() fsm.Position // the last position that the FSM has committed to the database
	isLeader func() bool
	fatal    func(error)

	writeFailed           atomic.Bool // a write has failed
	snapshotJustInstalled atomic.Bool // a snapshot was installed and nothing has been appended since
}

var errLogReadOnly = errors.New("the raft log is read-only after a failed write")

// StoreLog appends an entry.
func (g *guardedLog) StoreLog(log *raft.Log) error { return g.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries. A write failure is permanent. An entry with an invalid checksum is rejected. On
// the leader this is fatal, because the entry was corrupted in this process's memory. On a follower it is not
// fatal, because the corrupt entry came from the leader.
func (g *guardedLog) StoreLogs(logs []*raft.Log) error {
	for _, log := range logs {
		if log.Type == raft.LogCommand && !fsm.ChecksumValid(log.Data) {
			err := fmt.Errorf("append to the raft log: entry %d was corrupted before it was stored", log.Index)
			if g.isLeader() {
				g.fatal(err)
			}
			return err
		}
	}
	defer g.watch.watch("an append to the raft log")()
	start := g.cfg.Now()
	err := g.write("append to the raft log", func() error {
		if g.snapshotJustInstalled.CompareAndSwap(true, false) {
			if err := removeInstallMarker(g.cfg.Dir); err != nil {
				return err
			}
		}
		return g.Store.StoreLogs(logs)
	})
	if observe := g.cfg.Observe.Append; observe != nil {
		observe(g.cfg.Now().Sub(start))
	}
	return err
}

func (g *guardedLog) write(op string, do func() error) error {
	if g.writeFailed.Load() {
		return errLogReadOnly
	}
	err := do()
	if err != nil {
		g.writeFailed.Store(true)
		err = fmt.Errorf("%s: %w", op, err)
		g.fatal(err)
	}
	return err
}

// GetLog reads an entry. Raft panics if it cannot read an entry for the FSM, so a corrupt entry that is
// not yet applied is replaced with an empty one, which the FSM and other masters reject.
func (g *guardedLog) GetLog(index uint64, log *raft.Log) error {
	err := g.Store.GetLog(index, log)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	g.fatal(fmt.Errorf("read the raft log: %w", err))
	if errors.Is(err, raftlog.ErrCorrupt) && index > g.applied().Index {
		*log = raft.Log{Index: index, Type: raft.LogCommand}
		return nil
	}
	return err
}

// DeleteRange drops entries: old ones that a snapshot covers, recent ones that the leader replaces, or all
// of them when a snapshot is installed.
func (g *guardedLog) DeleteRange(low, high uint64) error {
	last, err := g.LastIndex()
	if err != nil {
		return err
	}
	at, end := g.applied(), high >= last
	switch {
	case end && g.snapshotJustInstalled.Load():
		if g.extendsPast(last, at) {
			g.fatal(fmt.Errorf("a snapshot of raft index %d replaced a log that ended at %d: restart this master to continue", at.Index, last))
		}
	case end && low <= at.Index:
		err := fmt.Errorf("%w: the leader is replacing entries from index %d, but this master has applied index %d", fsm.ErrDiverged, low, at.Index)
		g.fatal(err)
		return err
	}
	defer g.watch.watch("a truncation of the raft log")()
	return g.write("truncate the raft log", func() error { return g.Store.DeleteRange(low, high) })
}

// extendsPast reports whether the log's last entry is not covered by the snapshot at position at.
func (g *guardedLog) extendsPast(last uint64, at fsm.Position) bool {
	var end raft.Log
	if last != at.Index {
		return last > at.Index
	}
	return g.Store.GetLog(last, &end) == nil && end.Term != at.Term
}
