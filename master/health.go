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

// An assessment is the last State that this master has worked out as the leader.
type assessment struct {
	mu    sync.Mutex // protects the rest
	term  uint64
	at    time.Time
	state api.AutopilotState
}

// follow takes the next State, and returns it with how long its servers have been stable.
func (a *assessment) follow(s api.AutopilotState, term uint64) api.AutopilotState {
	a.mu.Lock()
	defer a.mu.Unlock()
	if term == a.term {
		s = s.After(a.state, time.Since(a.at))
	}
	a.term, a.at, a.state = term, time.Now(), s
	return s
}

// Health returns how the masters are now; a follower asks the leader. Errors: no_leader, and unavailable if the
// leader does not answer.
func (m *Master) Health(ctx context.Context) (api.AutopilotState, error) {
	r, err := m.atLeader(ctx, operation{Op: opHealth})
	return r.Health, err
}

// OwnHealth is Health without a question to anybody. The error is of code no_leader at a follower.
func (m *Master) OwnHealth(ctx context.Context) (api.AutopilotState, error) {
	term := m.ledger.raft.CurrentTerm()
	if !m.Leading() {
		return api.AutopilotState{}, syncserver.NoLeader(opHealth)
	}
	policy, err := m.Policy()
	if err != nil {
		return api.AutopilotState{}, err
	}
	contacts, err := m.contacts(term)
	if err != nil {
		return api.AutopilotState{}, err
	}
	s, err := autopilot.Assess(ctx, m.ledger.raft, policy, contacts)
	if err != nil {
		return s, err
	}
	return m.assessed.follow(s, term), nil
}

func (m *Master) contacts(term uint64) (map[raft.ServerID]autopilot.Contact, error) {
	servers, _, err := m.ledger.servers()
	if err != nil {
		return nil, err
	}
	own, err := m.standing(m.node)
	if err != nil {
		return nil, err
	}
	lastTerm, err := strconv.ParseUint(m.ledger.stats()["last_log_term"], 10, 64)
	if err != nil {
		return nil, err
	}
	out := map[raft.ServerID]autopilot.Contact{}
	for _, s := range servers {
		n, c := nodeOf(s.ID), m.ledger.trans.followers.contact(s.ID, term)
		if n == m.node {
			c = autopilot.Contact{Leads: true, Answers: true, Index: m.ledger.raft.LastIndex(), Term: lastTerm}
		}
		c.Node, c.Site = n, own.Roster.Nodes[n].Site
		out[s.ID] = c
	}
	return out, nil
}
