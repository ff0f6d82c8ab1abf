package api

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Duration is a time.Duration that is encoded as a string such as "1.5s".
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText formats d like [time.Duration.String].
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText parses text with [time.ParseDuration].
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = Duration(parsed)
	return err
}

// An AutopilotPolicy holds the autopilot settings. It is stored in the Raft log, so all masters share it.
type AutopilotPolicy struct {
	// How long a master may be out of contact and still count as healthy, before a margin for round trips is added;
	// 200ms to 1m.
	LastContact   Duration `json:"last_contact"`
	MaxTrailing   int      `json:"max_trailing"`  // how many log entries a healthy master may lag behind the leader; 64 to 1,000,000
	Stabilization Duration `json:"stabilization"` // how long a master must be healthy before it becomes a voter; up to 1h
	DeadAfter     Duration `json:"dead_after"`    // a voter that is unreachable this long is removed once it has been replaced; 1m or more, or 0 for never
	MinQuorum     int      `json:"min_quorum"`    // healthy voters that must remain after a dead voter is removed; 3 to 9
}

// Validate returns a crm.CodeInvalid error for the first value that is out of range.
func (p AutopilotPolicy) Validate() error {
	rangeError := func(item string, value any, bounds string) error {
		return &crm.Error{Code: crm.CodeInvalid, Op: "set autopilot", Item: item, Message: fmt.Sprintf("%v is not %s", value, bounds)}
	}
	switch {
	case p.LastContact < Duration(200*time.Millisecond) || p.LastContact > Duration(time.Minute):
		return rangeError("last_contact", p.LastContact, "from 200ms to 1m")
	case p.MaxTrailing < 64 || p.MaxTrailing > 1_000_000:
		return rangeError("max_trailing", p.MaxTrailing, "from 64 to 1000000 entries")
	case p.Stabilization < 0 || p.Stabilization > Duration(time.Hour):
		return rangeError("stabilization", p.Stabilization, "from 0s to 1h")
	case p.DeadAfter != 0 && p.DeadAfter < Duration(time.Minute):
		return rangeError("dead_after", p.DeadAfter, "1m or more, or 0s for never")
	case p.MinQuorum < 3 || p.MinQuorum > 9:
		return rangeError("min_quorum", p.MinQuorum, "from 3 to 9 voters: fewer cannot tolerate a failure")
	}
	return nil
}

// An AutopilotState is the health of the masters as seen by the leader.
type AutopilotState struct {
	Healthy          bool              `json:"healthy"`           // all servers are healthy
	FailureTolerance int               `json:"failure_tolerance"` // how many more voters can fail without losing the quorum
	Leader           crm.NodeID        `json:"leader"`
	ContactLimit     Duration          `json:"contact_limit"` // Policy.LastContact, adjusted for the longest round trip
	Policy           AutopilotPolicy   `json:"policy"`
	Servers          []AutopilotServer `json:"servers"` // sorted by node id
}

// An AutopilotServer is a master in the Raft configuration.
type AutopilotServer struct {
	Node        crm.NodeID `json:"node"`
	Site        string     `json:"site"`
	Voter       bool       `json:"voter"`
	Healthy     bool       `json:"healthy"`
	Reachable   bool       `json:"reachable"`            // the leader's last RPC reached it
	LastError   string     `json:"last_error,omitempty"` // why it is unhealthy
	StableFor   Duration   `json:"stable_for"`           // how long Healthy has been unchanged under this leader
	LastContact Duration   `json:"last_contact"`         // time since its last successful RPC, or since this leader's first attempt
	RoundTrip   Duration   `json:"round_trip,omitzero"`  // from the leader; omitted if not measured
	Trailing    uint64     `json:"trailing"`             // entries of the leader's log that it has not acknowledged
}

// Server returns master n, or the zero value if n is not in the Raft configuration.
func (s AutopilotState) Server(n crm.NodeID) AutopilotServer {
	for _, server := range s.Servers {
		if server.Node == n {
			return server
		}
	}
	return AutopilotServer{}
}

// VotersWithout returns the number of voters other than n, and how many of them are healthy.
func (s AutopilotState) VotersWithout(n crm.NodeID) (voters, healthy int) {
	for _, server := range s.Servers {
		if server.Voter && server.Node != n {
			voters++
			if server.Healthy {
				healthy++
			}
		}
	}
	return voters, healthy
}

// CanPromote reports whether a master has been healthy long enough to become a voter.
func (s AutopilotState) CanPromote(n crm.NodeID) bool {
	server := s.Server(n)
	return server.Healthy && server.StableFor >= s.Policy.Stabilization
}

// CheckDemotion returns a crm.CodeGuard error if demoting n would leave no healthy majority.
func (s AutopilotState) CheckDemotion(n crm.NodeID) error {
	voters, healthy := s.VotersWithout(n)
	if !s.Server(n).Voter || healthy > voters/2 {
		return nil
	}
	var unhealthy []string
	for _, server := range s.Servers {
		if server.Voter && !server.Healthy && server.Node != n {
			unhealthy = append(unhealthy, fmt.Sprintf("node %d (%s)", server.Node, server.LastError))
		}
	}
	remedy := "promote another master first"
	if len(unhealthy) > 0 {
		remedy = "first repair or remove " + strings.Join(unhealthy, " and ")
	}
	return &crm.Error{Code: crm.CodeGuard, Op: "demote voter", Item: fmt.Sprintf("node %d", n),
		Message: fmt.Sprintf("the masters would lose their quorum, with %d healthy of the %d needed: %s", healthy, voters/2+1, remedy)}
}

// RemovableVoter returns a dead voter that has been replaced, or 0 if there is none. A voter counts as
// replaced when removing it leaves an odd number of voters. 2n+1 voters tolerate as many failures as 2n+2,
// so the removal never weakens the cluster.
func (s AutopilotState) RemovableVoter() crm.NodeID {
	for _, server := range s.Servers {
		dead := server.Voter && !server.Reachable && s.Policy.DeadAfter > 0 && server.LastContact >= s.Policy.DeadAfter
		if voters, healthy := s.VotersWithout(server.Node); dead && voters%2 == 1 && healthy >= s.Policy.MinQuorum && healthy > voters/2 {
			return server.Node
		}
	}
	return 0
}

// WithStableTimes returns s with StableFor updated. For each server whose health is the same as in
// previous, it is the previous value plus elapsed.
func (s AutopilotState) WithStableTimes(previous AutopilotState, elapsed time.Duration) AutopilotState {
	servers := make([]AutopilotServer, len(s.Servers))
	for i, server := range s.Servers {
		if old := previous.Server(server.Node); old.Node != 0 && old.Healthy == server.Healthy {
			server.StableFor = old.StableFor + Duration(elapsed)
		}
		servers[i] = server
	}
	s.Servers = servers
	return s
}

// An AutopilotChange is a partial update of an AutopilotPolicy. Nil fields are left unchanged.
type AutopilotChange struct {
	LastContact   *Duration `json:"last_contact,omitempty"`
	MaxTrailing   *int      `json:"max_trailing,omitempty"`
	Stabilization *Duration `json:"stabilization,omitempty"`
	DeadAfter     *Duration `json:"dead_after,omitempty"`
	MinQuorum     *int      `json:"min_quorum,omitempty"`
}

// Apply returns p with the change applied.
func (c AutopilotChange) Apply(p AutopilotPolicy) AutopilotPolicy {
	return AutopilotPolicy{
		LastContact:   *cmp.Or(c.LastContact, &p.LastContact),
		MaxTrailing:   *cmp.Or(c.MaxTrailing, &p.MaxTrailing),
		Stabilization: *cmp.Or(c.Stabilization, &p.Stabilization),
		DeadAfter:     *cmp.Or(c.DeadAfter, &p.DeadAfter),
		MinQuorum:     *cmp.Or(c.MinQuorum, &p.MinQuorum),
	}
}
