package autopilot

import (
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A State is how the masters are, as their leader sees them.
type State struct {
	Healthy          bool       `json:"healthy"`           // all servers are
	FailureTolerance int        `json:"failure_tolerance"` // voters that may still fail
	Leader           crm.NodeID `json:"leader"`
	ContactLimit     Duration   `json:"contact_limit"` // Policy.LastContact with the longest round trip counted in
	Policy           Policy     `json:"policy"`
	Servers          []Server   `json:"servers"` // by number
}

// A Server is a master that has a part in Raft.
type Server struct {
	Node        crm.NodeID `json:"node"`
	Site        string     `json:"site"`
	Voter       bool       `json:"voter"`
	Healthy     bool       `json:"healthy"`
	Answers     bool       `json:"answers"`             // the leader's last call reached it
	Trouble     string     `json:"trouble,omitempty"`   // why it is not
	Stable      Duration   `json:"stable"`              // how long it has been as healthy as now, under this leader
	LastContact Duration   `json:"last_contact"`        // since it took a call, or since this leader's first one
	RoundTrip   Duration   `json:"round_trip,omitzero"` // from the leader; absent: unmeasured
	Trailing    uint64     `json:"trailing"`            // entries of the leader's log that it is not known to have
}

// Server returns the master of a number; the zero Server if it has no part in Raft.
func (s State) Server(n crm.NodeID) Server {
	for _, x := range s.Servers {
		if x.Node == n {
			return x
		}
	}
	return Server{}
}

// VotersWithout counts the voters other than n, and those of them that are healthy.
func (s State) VotersWithout(n crm.NodeID) (voters, healthy int) {
	for _, x := range s.Servers {
		if x.Voter && x.Node != n {
			voters++
			if x.Healthy {
				healthy++
			}
		}
	}
	return voters, healthy
}

// MayVote reports whether a master has been healthy long enough to get a vote.
func (s State) MayVote(n crm.NodeID) bool {
	x := s.Server(n)
	return x.Healthy && x.Stable >= s.Policy.Stabilization
}

// MayLeave returns an error of code guard_failed unless a healthy majority is left once n has no vote.
func (s State) MayLeave(n crm.NodeID) error {
	voters, healthy := s.VotersWithout(n)
	if !s.Server(n).Voter || healthy > voters/2 {
		return nil
	}
	var troubles []string
	for _, x := range s.Servers {
		if x.Voter && !x.Healthy && x.Node != n {
			troubles = append(troubles, fmt.Sprintf("node %d (%s)", x.Node, x.Trouble))
		}
	}
	remedy := "give another master a vote first"
	if len(troubles) > 0 {
		remedy = "first mend or remove " + strings.Join(troubles, " and ")
	}
	return &crm.Error{Code: crm.CodeGuard, Op: "take a vote away", Item: fmt.Sprintf("node %d", n),
		Message: fmt.Sprintf("the masters would lose their quorum, with %d healthy of the %d needed: %s", healthy, voters/2+1, remedy)}
}

// Replaced returns a dead voter that is to be removed, 0 if there is none. It counts as replaced when an odd number
// of voters is left: so many survive as many failures as one more does, and so the cluster never gets weaker.
func (s State) Replaced() crm.NodeID {
	for _, x := range s.Servers {
		dead := x.Voter && !x.Answers && s.Policy.DeadAfter > 0 && x.LastContact >= s.Policy.DeadAfter
		if voters, healthy := s.VotersWithout(x.Node); dead && voters%2 == 1 && healthy >= s.Policy.MinQuorum && healthy > voters/2 {
			return x.Node
		}
	}
	return 0
}

// After returns s with the times for which its servers have been stable, given the State of a while ago.
func (s State) After(before State, elapsed time.Duration) State {
	servers := make([]Server, len(s.Servers))
	for i, x := range s.Servers {
		if old := before.Server(x.Node); old.Node != 0 && old.Healthy == x.Healthy {
			x.Stable = old.Stable + Duration(elapsed)
		}
		servers[i] = x
	}
	s.Servers = servers
	return s
}
