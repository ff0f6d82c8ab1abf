package master

import (
	"context"
	"sync"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// An assessment is the last autopilot state that this master computed as the leader.
type assessment struct {
	mu    sync.Mutex // protects the rest
	term  uint64
	at    time.Time
	state api.AutopilotState
}

// update stores a new state and returns it, after filling in how long each server has been stable.
func (a *assessment) update(s api.AutopilotState, term uint64) api.AutopilotState {
	a.mu.Lock()
	defer a.mu.Unlock()
	if term == a.term {
		s = s.WithStableTimes(a.state, time.Since(a.at))
	}
	a.term, a.at, a.state = term, time.Now(), s
	return s
}

// Health returns the current health of the masters. A follower asks the leader. The error has code
// no_leader, or unavailable if the leader does not respond.
func (m *membership) Health(ctx context.Context) (api.AutopilotState, error) {
	r, err := m.runOnLeader(ctx, operation{Op: opHealth})
	return r.Health, err
}

// LocalHealth is like Health but never contacts another master. On a follower the error has code
// no_leader.
func (m *membership) LocalHealth(ctx context.Context) (api.AutopilotState, error) {
	term := m.raftNode.Term()
	if !m.Leading() {
		return api.AutopilotState{}, syncserver.NoLeaderError(opHealth)
	}
	policy, err := m.Policy()
	if err != nil {
		return api.AutopilotState{}, err
	}
	members, err := m.Membership()
	if err != nil {
		return api.AutopilotState{}, err
	}
	s, err := m.raftNode.Assess(ctx, term, policy, members)
	if err != nil {
		return s, err
	}
	return m.assessment.update(s, term), nil
}

// Policy returns this master's copy of the autopilot policy. It works without a leader.
func (m *membership) Policy() (p api.AutopilotPolicy, err error) {
	err = m.raftNode.DB().View(func(tx *store.Tx) (err error) {
		p, err = fsm.ReadPolicy(tx)
		return err
	})
	return p, err
}

// SetPolicy sets the cluster's autopilot policy and returns once this master has applied it. It returns
// the errors of Health, code invalid for a bad policy, and unavailable until the upgrade to this release
// is finalized.
func (m *membership) SetPolicy(ctx context.Context, p api.AutopilotPolicy) error {
	if err := p.Validate(); err != nil {
		return err
	}
	_, err := m.runOnLeader(ctx, operation{Op: opPolicy, Policy: p})
	return err
}

// logPolicy appends a PolicyEntry to the Raft log and returns its Raft index.
func (m *membership) logPolicy(ctx context.Context, p api.AutopilotPolicy) (uint64, error) {
	_, index, err := m.raftNode.Propose(ctx, fsm.PolicyEntry(p))
	return index, err
}
