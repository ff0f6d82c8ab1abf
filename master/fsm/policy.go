package fsm

import (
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

// ReadPolicy returns the policy of the last PolicyEntry, or the default if there was none.
func ReadPolicy(tx *store.Tx) (api.AutopilotPolicy, error) {
	b, err := tx.Meta(metaPolicy)
	if err != nil || len(b) == 0 {
		return autopilot.DefaultPolicy(), err
	}
	r := entryReader{b: b[1:]}
	policy := r.policy()
	return api.AutopilotPolicy(policy), r.err
}
