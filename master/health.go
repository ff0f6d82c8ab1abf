package master

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/master/autopilot"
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
func (m *Master) Health(ctx context.Context) (api.AutopilotState, error) {
	r, err := m.runOnLeader(ctx, operation{Op: opHealth})
	return r.Health, err
}

// LocalHealth is like Health but never contacts another master. On a follower the error has code
// no_leader.
func (m *Master) LocalHealth(ctx context.Context) (api.AutopilotState, error) {
	term := m.raftNode.raft.CurrentTerm()
	if !m.Leading() {
		return api.AutopilotState{}, syncserver.NoLeaderError(opHealth)
	}
	policy, err := m.Policy()
	if err != nil {
		return api.AutopilotState{}, err
	}
	contacts, err := m.contacts(term)
	if err != nil {
		return api.AutopilotState{}, err
	}
	s, err := autopilot.Assess(ctx, m.raftNode.raft, policy, contacts)
	if err != nil {
		return s, err
	}
	return m.assessment.update(s, term), nil
}

func (m *Master) contacts(term uint64) (map[raft.ServerID]autopilot.Contact, error) {
	servers, _, err := m.raftNode.servers()
	if err != nil {
		return nil, err
	}
	own, err := m.nodeStatus(m.node)
	if err != nil {
		return nil, err
	}
	lastTerm, err := strconv.ParseUint(m.raftNode.stats()["last_log_term"], 10, 64)
	if err != nil {
		return nil, err
	}
	out := map[raft.ServerID]autopilot.Contact{}
	for _, s := range servers {
		n, c := nodeOf(s.ID), m.raftNode.transport.followers.contact(s.ID, term)
		if n == m.node {
			c = autopilot.Contact{IsLeader: true, Reachable: true, Index: m.raftNode.raft.LastIndex(), Term: lastTerm}
		}
		c.Node, c.Site = n, own.Membership.Nodes[n].Site
		out[s.ID] = c
	}
	return out, nil
}
