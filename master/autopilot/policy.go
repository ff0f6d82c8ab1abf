// Package autopilot judges the health of the masters, and which changes of the voters are safe.
//
// The leader notes how each follower answers Raft's own calls (a [Contact]). [Assess] turns that into a [State] with
// hashicorp/raft-autopilot, and the State answers who may vote or go. Nothing here changes Raft: package master
// does, one step at a time.
package autopilot

import (
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// RoundTrips is how many round trips are added to [Policy.LastContact]: a lost connection costs one each for TCP,
// TLS and the call, and a lost packet one more.
const RoundTrips = 4

// DefaultPolicy holds until an admin sets another.
func DefaultPolicy() api.AutopilotPolicy {
	return api.AutopilotPolicy{LastContact: api.Duration(time.Second), MaxTrailing: 250, DeadAfter: api.Duration(72 * time.Hour), MinQuorum: 3}
}
