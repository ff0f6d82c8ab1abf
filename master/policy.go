package master

import (
	"context"
	"math"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/master/autopilot"
	"github.com/tradepost-crm/tradepost/store"
)

// metaPolicy is the metadata key of the last PolicyEntry, which is stored without its checksum.
const metaPolicy = "autopilot"

// A PolicyEntry sets the autopilot policy.
type PolicyEntry api.AutopilotPolicy

func (e PolicyEntry) appendBody(b []byte) []byte {
	return appendNumbers(append(b, kindPolicy), uint64(e.LastContact), uint64(e.MaxTrailing), uint64(e.Stabilization), uint64(e.DeadAfter), uint64(e.MinQuorum))
}

func (r *entryReader) policy() PolicyEntry {
	duration := func() api.Duration { return api.Duration(r.atMost(math.MaxInt64)) }
	count := func() int { return int(r.atMost(math.MaxInt32)) }
	return PolicyEntry{LastContact: duration(), MaxTrailing: count(), Stabilization: duration(), DeadAfter: duration(), MinQuorum: count()}
}

// Policy returns this master's copy of the autopilot policy. It works without a leader.
func (m *Master) Policy() (api.AutopilotPolicy, error) {
	p := autopilot.DefaultPolicy()
	err := m.raftNode.db().View(func(tx *store.Tx) error {
		b, err := tx.Meta(metaPolicy)
		if err != nil || len(b) == 0 {
			return err
		}
		r := entryReader{b: b[1:]}
		p = api.AutopilotPolicy(r.policy())
		return r.err
	})
	return p, err
}

// SetPolicy sets the cluster's autopilot policy and returns once this master has applied it. It returns
// the errors of Health, code invalid for a bad policy, and unavailable until the upgrade to this release
// is finalized.
func (m *Master) SetPolicy(ctx context.Context, p api.AutopilotPolicy) error {
	if err := p.Validate(); err != nil {
		return err
	}
	_, err := m.runOnLeader(ctx, operation{Op: opPolicy, Policy: p})
	return err
}

// logPolicy appends a PolicyEntry to the Raft log and returns its Raft index.
func (m *Master) logPolicy(ctx context.Context, p api.AutopilotPolicy) (uint64, error) {
	_, index, err := m.raftNode.propose(ctx, PolicyEntry(p))
	return index, err
}
