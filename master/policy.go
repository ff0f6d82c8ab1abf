package master

import (
	"context"
	"math"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/master/autopilot"
	"github.com/tradepost-crm/tradepost/store"
)

// metaPolicy is the name of the blob that holds the last PolicyEntry, without its checksum.
const metaPolicy = "autopilot"

// A PolicyEntry sets the policy of the autopilot.
type PolicyEntry api.AutopilotPolicy

func (e PolicyEntry) appendBody(b []byte) []byte {
	return appendNumbers(append(b, kindPolicy), uint64(e.LastContact), uint64(e.MaxTrailing), uint64(e.Stabilization), uint64(e.DeadAfter), uint64(e.MinQuorum))
}

func (r *reader) policy() PolicyEntry {
	duration := func() api.Duration { return api.Duration(r.atMost(math.MaxInt64)) }
	count := func() int { return int(r.atMost(math.MaxInt32)) }
	return PolicyEntry{LastContact: duration(), MaxTrailing: count(), Stabilization: duration(), DeadAfter: duration(), MinQuorum: count()}
}

// Policy returns the policy of the autopilot as this master knows it. It works without a leader.
func (m *Master) Policy() (api.AutopilotPolicy, error) {
	p := autopilot.DefaultPolicy()
	err := m.ledger.db().View(func(tx *store.Tx) error {
		b, err := tx.Meta(metaPolicy)
		if err != nil || len(b) == 0 {
			return err
		}
		r := reader{b: b[1:]}
		p = api.AutopilotPolicy(r.policy())
		return r.err
	})
	return p, err
}

// SetPolicy gives all masters another policy, and returns once this one has it. Errors: invalid, those of Health,
// and unavailable before an upgrade to this release is final.
func (m *Master) SetPolicy(ctx context.Context, p api.AutopilotPolicy) error {
	if err := p.Validate(); err != nil {
		return err
	}
	_, err := m.atLeader(ctx, operation{Op: opPolicy, Policy: p})
	return err
}

// logPolicy returns the raft index of the entry.
func (m *Master) logPolicy(ctx context.Context, p api.AutopilotPolicy) (uint64, error) {
	_, index, err := m.ledger.propose(ctx, PolicyEntry(p))
	return index, err
}
