package autopilot

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	pilot "github.com/hashicorp/raft-autopilot"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// A Contact is what the leader has seen of a master in its term.
type Contact struct {
	Node        crm.NodeID
	Site        string
	Leads       bool
	Answers     bool          // the last call reached it
	Silence     time.Duration // since it confirmed entries, or since the first call
	RoundTrip   time.Duration // 0: unmeasured
	Index, Term uint64        // of the newest entry that it has confirmed
}

// Assess returns the State of the servers of r, which leads. It sends nothing. Contacts has the leader too; a server
// that it lacks is left out. See [State.After] for how long they have been stable.
func Assess(ctx context.Context, r pilot.Raft, p api.AutopilotPolicy, contacts map[raft.ServerID]Contact) (api.AutopilotState, error) {
	in := evidence{p, contacts}
	judged, err := pilot.New(r, in).ComputeState(ctx)
	if err != nil {
		return api.AutopilotState{}, fmt.Errorf("assess the masters: %w", err)
	}
	leader := contacts[judged.Leader]
	s := api.AutopilotState{Healthy: judged.Healthy, FailureTolerance: judged.FailureTolerance, Leader: leader.Node, ContactLimit: api.Duration(in.limit()), Policy: p}
	for id, c := range contacts {
		j, ok := judged.Servers[id]
		if !ok {
			continue
		}
		x := api.AutopilotServer{Node: c.Node, Site: c.Site, Voter: j.HasVotingRights(), Healthy: j.Health.Healthy, Answers: c.Answers,
			LastContact: api.Duration(c.Silence), RoundTrip: api.Duration(c.RoundTrip), Trailing: leader.Index - min(leader.Index, c.Index)}
		switch {
		case x.Healthy:
		case !c.Answers:
			x.Trouble = "does not answer"
		case x.LastContact > s.ContactLimit:
			x.Trouble = fmt.Sprintf("has confirmed nothing for %v", c.Silence.Round(100*time.Millisecond))
		default:
			x.Trouble = fmt.Sprintf("is %d entries behind", x.Trailing)
		}
		s.Servers = append(s.Servers, x)
	}
	slices.SortFunc(s.Servers, func(a, b api.AutopilotServer) int { return cmp.Compare(a.Node, b.Node) })
	return s, nil
}

// evidence is what the library asks of an application.
type evidence struct {
	policy   api.AutopilotPolicy
	contacts map[raft.ServerID]Contact
}

func (e evidence) limit() time.Duration {
	var longest time.Duration
	for _, c := range e.contacts {
		longest = max(longest, c.RoundTrip)
	}
	return time.Duration(e.policy.LastContact) + RoundTrips*longest
}

func (e evidence) AutopilotConfig() *pilot.Config {
	return &pilot.Config{LastContactThreshold: e.limit(), MaxTrailingLogs: uint64(e.policy.MaxTrailing)}
}

func (e evidence) KnownServers() map[raft.ServerID]*pilot.Server {
	out := map[raft.ServerID]*pilot.Server{}
	for id, c := range e.contacts {
		out[id] = &pilot.Server{ID: id, IsLeader: c.Leads, NodeStatus: pilot.NodeFailed}
		if c.Answers {
			out[id].NodeStatus = pilot.NodeAlive
		}
	}
	return out
}

func (e evidence) FetchServerStats(context.Context, map[raft.ServerID]*pilot.Server) map[raft.ServerID]*pilot.ServerStats {
	out := map[raft.ServerID]*pilot.ServerStats{}
	for id, c := range e.contacts {
		out[id] = &pilot.ServerStats{LastContact: c.Silence, LastIndex: c.Index, LastTerm: c.Term}
	}
	return out
}

// Only the library's own loops call these two, and they are never started.
func (evidence) NotifyState(*pilot.State)         {}
func (evidence) RemoveFailedServer(*pilot.Server) {}
