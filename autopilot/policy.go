// Package autopilot judges the health of the masters, and which changes of the voters are safe.
//
// The leader notes how each follower answers Raft's own calls (a [Contact]). [Assess] turns that into a [State] with
// hashicorp/raft-autopilot, and the State answers who may vote or go. Nothing here changes Raft: package master
// does, one step at a time.
package autopilot

import (
	"fmt"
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

// A Policy is what admins choose. All masters have the same: it is an entry of the Raft log.
type Policy struct {
	LastContact   Duration `json:"last_contact"`  // a master may be silent so long, plus RoundTrips round trips; 200ms to 1m
	MaxTrailing   int      `json:"max_trailing"`  // entries that it may lack of the leader's log; 64 to 1,000,000
	Stabilization Duration `json:"stabilization"` // it must be healthy so long before it gets a vote; up to 1h
	DeadAfter     Duration `json:"dead_after"`    // a voter that is silent so long is removed, once replaced; 1m or more, 0: never
	MinQuorum     int      `json:"min_quorum"`    // healthy voters that must be left then; 3 to 9
}

// RoundTrips is how many round trips are added to [Policy.LastContact]: a lost connection costs one each for TCP,
// TLS and the call, and a lost packet one more.
const RoundTrips = 4

// DefaultPolicy holds until an admin sets another.
func DefaultPolicy() Policy {
	return Policy{LastContact: Duration(time.Second), MaxTrailing: 250, DeadAfter: Duration(72 * time.Hour), MinQuorum: 3}
}

// Validate returns an error of code invalid for the first value that is out of its bounds.
func (p Policy) Validate() error {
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
