package master

import (
	"context"
	"encoding/hex"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Mark is the beginning of a master's [Accumulator] at a raft index.
type Mark struct {
	RaftIndex uint64
	Rev       crm.Rev
	Sum       string // 16 hex digits
}

// Mark has all masters, with a vote or not, sum their state up at one raft index. It does nothing unless this one leads.
func (m *Master) Mark(ctx context.Context) { m.ledger.proposeState(ctx, StateEntry{}) }

// Marks returns this master's last few marks, the oldest first.
func (m *Master) Marks() (out []Mark) {
	f := m.ledger.fsm
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range f.marks {
		out = append(out, Mark{k.raftIndex, k.rev, hex.EncodeToString(k.sum[:8])})
	}
	return out
}
