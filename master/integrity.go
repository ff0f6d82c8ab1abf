package master

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
)

// Scrub runs one step of the background database verification described at [store.DB.Scrub], and returns
// the number of findings. A master cannot repair itself, and decisions based on corrupt records would be
// wrong for every node. So any finding quarantines this master: it stops, keeps its files and must be
// replaced.
func (m *Master) Scrub(ctx context.Context, from []byte, budget int) (next []byte, n int, err error) {
	next, findings, err := m.raftNode.DB().Scrub(ctx, from, budget)
	if len(findings) > 0 {
		m.raftNode.Quarantine(&crm.Error{Code: crm.CodeCorrupt, Op: "scrub", Item: m.raftNode.DB().Path(),
			Message: fmt.Sprintf("%d integrity errors, first: %s", len(findings), findings[0])})
	}
	return next, len(findings), err
}

// CompactAndScrub erases from this master's files all data up to rev that has since been overwritten or
// deleted. It truncates the Raft log, whose entries contain user data, and overwrites free space in the
// database. Masters that lag behind the truncation point receive a snapshot instead. It does nothing if
// rev was already erased. Calls must not overlap. An error with code unavailable means that the caller
// should retry later.
func (m *Master) CompactAndScrub(ctx context.Context, rev crm.Rev) error {
	return m.raftNode.CompactAndScrub(ctx, rev)
}

// A Checkpoint identifies a master's state at one Raft index, so that masters can be compared.
type Checkpoint struct {
	RaftIndex uint64
	Rev       crm.Rev
	Sum       string // first 8 bytes of the [StateHash], as 16 hex digits
}

// Checkpoint makes all masters, including nonvoters, hash their state at the same Raft index. It does
// nothing on a follower.
func (m *Master) Checkpoint(ctx context.Context) { m.raftNode.ProposeState(ctx, fsm.StateEntry{}) }

// Checkpoints returns this master's most recent checkpoints, oldest first.
func (m *Master) Checkpoints() (out []Checkpoint) {
	for _, cp := range m.raftNode.FSM().Checkpoints() {
		out = append(out, Checkpoint{cp.RaftIndex, cp.Rev, hex.EncodeToString(cp.Sum[:8])})
	}
	return out
}

// Check verifies all derived data in the store against its source and returns the inconsistencies. It
// reads the whole file.
func (m *Master) Check(ctx context.Context) (findings []store.Finding, err error) {
	err = m.raftNode.DB().View(func(tx *store.Tx) (err error) {
		findings, err = tx.Check(ctx)
		return err
	})
	return findings, err
}
