package api

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Duration is written as a text such as "1.5s".
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText writes d as [time.Duration.String] does.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads what [time.ParseDuration] reads.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = Duration(parsed)
	return err
}

// A AutopilotPolicy is what admins choose. All masters have the same: it is an entry of the Raft log.
type AutopilotPolicy struct {
	LastContact   Duration `json:"last_contact"`  // a master may be silent so long, plus RoundTrips round trips; 200ms to 1m
	MaxTrailing   int      `json:"max_trailing"`  // entries that it may lack of the leader's log; 64 to 1,000,000
	Stabilization Duration `json:"stabilization"` // it must be healthy so long before it gets a vote; up to 1h
	DeadAfter     Duration `json:"dead_after"`    // a voter that is silent so long is removed, once replaced; 1m or more, 0: never
	MinQuorum     int      `json:"min_quorum"`    // healthy voters that must be left then; 3 to 9
}

// Validate returns an error of code invalid for the first value that is out of its bounds.
func (p AutopilotPolicy) Validate() error {
	bad := func(item string, value any, bounds string) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: "set autopilot", Item: item, Message: fmt.Sprintf("%v is not %s", value, bounds)}
	}
	switch {
	case p.LastContact < Duration(200*time.Millisecond) || p.LastContact > Duration(time.Minute):
		return bad("last_contact", p.LastContact, "from 200ms to 1m")
	case p.MaxTrailing < 64 || p.MaxTrailing > 1_000_000:
		return bad("max_trailing", p.MaxTrailing, "from 64 to 1000000 entries")
	case p.Stabilization < 0 || p.Stabilization > Duration(time.Hour):
		return bad("stabilization", p.Stabilization, "from 0s to 1h")
	case p.DeadAfter != 0 && p.DeadAfter < Duration(time.Minute):
		return bad("dead_after", p.DeadAfter, "1m or more, or 0s for never")
	case p.MinQuorum < 3 || p.MinQuorum > 9:
		return bad("min_quorum", p.MinQuorum, "from 3 to 9 voters: fewer survive no failure")
	}
	return nil
}

// A AutopilotState is how the masters are, as their leader sees them.
type AutopilotState struct {
	Healthy          bool              `json:"healthy"`           // all servers are
	FailureTolerance int               `json:"failure_tolerance"` // voters that may still fail
	Leader           crm.NodeID        `json:"leader"`
	ContactLimit     Duration          `json:"contact_limit"` // Policy.LastContact with the longest round trip counted in
	Policy           AutopilotPolicy   `json:"policy"`
	Servers          []AutopilotServer `json:"servers"` // by number
}

// A AutopilotServer is a master that has a part in Raft.
type AutopilotServer struct {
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
func (s AutopilotState) Server(n crm.NodeID) AutopilotServer {
	for _, x := range s.Servers {
		if x.Node == n {
			return x
		}
	}
	return AutopilotServer{}
}

// VotersWithout counts the voters other than n, and those of them that are healthy.
func (s AutopilotState) VotersWithout(n crm.NodeID) (voters, healthy int) {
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
func (s AutopilotState) MayVote(n crm.NodeID) bool {
	x := s.Server(n)
	return x.Healthy && x.Stable >= s.Policy.Stabilization
}

// MayLeave returns an error of code guard_failed unless a healthy majority is left once n has no vote.
func (s AutopilotState) MayLeave(n crm.NodeID) error {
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
func (s AutopilotState) Replaced() crm.NodeID {
	for _, x := range s.Servers {
		dead := x.Voter && !x.Answers && s.Policy.DeadAfter > 0 && x.LastContact >= s.Policy.DeadAfter
		if voters, healthy := s.VotersWithout(x.Node); dead && voters%2 == 1 && healthy >= s.Policy.MinQuorum && healthy > voters/2 {
			return x.Node
		}
	}
	return 0
}

// After returns s with the times for which its servers have been stable, given the State of a while ago.
func (s AutopilotState) After(before AutopilotState, elapsed time.Duration) AutopilotState {
	servers := make([]AutopilotServer, len(s.Servers))
	for i, x := range s.Servers {
		if old := before.Server(x.Node); old.Node != 0 && old.Healthy == x.Healthy {
			x.Stable = old.Stable + Duration(elapsed)
		}
		servers[i] = x
	}
	s.Servers = servers
	return s
}

// An AutopilotChange sets parts of an AutopilotPolicy. What is nil stays.
type AutopilotChange struct {
	LastContact   *Duration `json:"last_contact,omitempty"`
	MaxTrailing   *int      `json:"max_trailing,omitempty"`
	Stabilization *Duration `json:"stabilization,omitempty"`
	DeadAfter     *Duration `json:"dead_after,omitempty"`
	MinQuorum     *int      `json:"min_quorum,omitempty"`
}

// Apply returns p with the change.
func (c AutopilotChange) Apply(p AutopilotPolicy) AutopilotPolicy {
	return AutopilotPolicy{
		LastContact:   *cmp.Or(c.LastContact, &p.LastContact),
		MaxTrailing:   *cmp.Or(c.MaxTrailing, &p.MaxTrailing),
		Stabilization: *cmp.Or(c.Stabilization, &p.Stabilization),
		DeadAfter:     *cmp.Or(c.DeadAfter, &p.DeadAfter),
		MinQuorum:     *cmp.Or(c.MinQuorum, &p.MinQuorum),
	}
}
