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

// A Contact is what the leader has observed of a master in the current term.
type Contact struct {
	Node        crm.NodeID
	Site        string
	IsLeader    bool
	Reachable   bool          // the last RPC reached it
	LastContact time.Duration // time since it last acknowledged entries, or since the first RPC if it never did
	RoundTrip   time.Duration // 0 if not measured yet
	Index, Term uint64        // Raft index and term of the latest entry that it acknowledged
}

// Assess returns the health of the servers in r's Raft configuration. It must run on the leader, and sends
// no RPCs. contacts must include the leader; servers that are missing from it are omitted. To add how long
// each server has been stable, call [api.AutopilotState.WithStableTimes] on the result.
func Assess(ctx context.Context, r pilot.Raft, p api.AutopilotPolicy, contacts map[raft.ServerID]Contact) (api.AutopilotState, error) {
	in := delegate{p, contacts}
	state, err := pilot.New(r, in).ComputeState(ctx)
	if err != nil {
		return api.AutopilotState{}, fmt.Errorf("assess the masters: %w", err)
	}
	leader := contacts[state.Leader]
	s := api.AutopilotState{
		Healthy:          state.Healthy,
		FailureTolerance: state.FailureTolerance,
		Leader:           leader.Node,
		ContactLimit:     api.Duration(in.contactLimit()),
		Policy:           p,
	}
	for id, c := range contacts {
		serverState, ok := state.Servers[id]
		if !ok {
			continue
		}
		server := api.AutopilotServer{
			Node:        c.Node,
			Site:        c.Site,
			Voter:       serverState.HasVotingRights(),
			Healthy:     serverState.Health.Healthy,
			Reachable:   c.Reachable,
			LastContact: api.Duration(c.LastContact),
			RoundTrip:   api.Duration(c.RoundTrip),
			Trailing:    leader.Index - min(leader.Index, c.Index),
		}
		switch {
		case server.Healthy:
		case !c.Reachable:
			server.LastError = "is unreachable"
		case server.LastContact > s.ContactLimit:
			server.LastError = fmt.Sprintf("has not acknowledged entries for %v", c.LastContact.Round(100*time.Millisecond))
		default:
			server.LastError = fmt.Sprintf("is %d entries behind", server.Trailing)
		}
		s.Servers = append(s.Servers, server)
	}
	slices.SortFunc(s.Servers, func(a, b api.AutopilotServer) int { return cmp.Compare(a.Node, b.Node) })
	return s, nil
}

// delegate implements the application interface that raft-autopilot requires.
type delegate struct {
	policy   api.AutopilotPolicy
	contacts map[raft.ServerID]Contact
}

func (d delegate) contactLimit() time.Duration {
	var longest time.Duration
	for _, c := range d.contacts {
		longest = max(longest, c.RoundTrip)
	}
	return time.Duration(d.policy.LastContact) + ContactRoundTrips*longest
}

func (d delegate) AutopilotConfig() *pilot.Config {
	return &pilot.Config{LastContactThreshold: d.contactLimit(), MaxTrailingLogs: uint64(d.policy.MaxTrailing)}
}

func (d delegate) KnownServers() map[raft.ServerID]*pilot.Server {
	out := map[raft.ServerID]*pilot.Server{}
	for id, c := range d.contacts {
		out[id] = &pilot.Server{ID: id, IsLeader: c.IsLeader, NodeStatus: pilot.NodeFailed}
		if c.Reachable {
			out[id].NodeStatus = pilot.NodeAlive
		}
	}
	return out
}

func (d delegate) FetchServerStats(context.Context, map[raft.ServerID]*pilot.Server) map[raft.ServerID]*pilot.ServerStats {
	out := map[raft.ServerID]*pilot.ServerStats{}
	for id, c := range d.contacts {
		out[id] = &pilot.ServerStats{LastContact: c.LastContact, LastIndex: c.Index, LastTerm: c.Term}
	}
	return out
}

// Only the library's background loops call these two methods, and those loops are never started.
func (delegate) NotifyState(*pilot.State)         {}
func (delegate) RemoveFailedServer(*pilot.Server) {}
