// Package autopilot evaluates the health of the masters and determines which voter changes are safe.
//
// The leader records how each follower responds to Raft RPCs in a [Contact]. [Assess] uses
// hashicorp/raft-autopilot to turn those into an [api.AutopilotState], which reports which masters may be
// promoted or removed. This package never changes the Raft configuration; package master does, one step at
// a time.
package autopilot

import (
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
)

// ContactRoundTrips is the number of round trips added to the policy's LastContact. Reconnecting costs one
// each for TCP, TLS and the RPC, and a lost packet costs one more.
const ContactRoundTrips = 4

// DefaultPolicy returns the policy that applies until an administrator sets another.
func DefaultPolicy() api.AutopilotPolicy {
	return api.AutopilotPolicy{LastContact: api.Duration(time.Second), MaxTrailing: 250, DeadAfter: api.Duration(72 * time.Hour), MinQuorum: 3}
}
