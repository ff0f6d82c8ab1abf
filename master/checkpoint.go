package master

import (
	"context"
	"encoding/hex"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Checkpoint identifies a master's state at one Raft index, so that masters can be compared.
type Checkpoint struct {
	RaftIndex uint64
	Rev       crm.Rev
	Sum       string // first 8 bytes of the [StateHash], as 16 hex digits
}

// Checkpoint makes all masters, including nonvoters, hash their state at the same Raft index. It does
// nothing on a follower.
func (m *Master) Checkpoint(ctx context.Context) { m.raftNode.proposeState(ctx, StateEntry{}) }

// Checkpoints returns this master's most recent checkpoints, oldest first.
func (m *Master) Checkpoints() (out []Checkpoint) {
	f := m.raftNode.fsm
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, checkpoint := range f.checkpoints {
		out = append(out, Checkpoint{checkpoint.raftIndex, checkpoint.rev, hex.EncodeToString(checkpoint.sum[:8])})
	}
	return out
}
