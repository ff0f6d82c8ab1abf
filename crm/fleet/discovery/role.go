package discovery

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// A Role is something that a node does for clients.
type Role string

// The roles.
const (
	Application Role = "application" // the browser app, its help and the portal
	Platform    Role = "platform"    // the API for programs, their imports, and scheduled reports
)

// Roles are all that there are.
var Roles = []Role{Application, Platform}

// RoleOf returns the role of that name, or the one of which a plan names a part.
func RoleOf(name string) (Role, bool) {
	switch name {
	case "application", "web", "help":
		return Application, true
	case "platform", "sdk", "async", "discovery":
		return Platform, true
	}
	return "", false
}

// A State says whether a node serves a role, and to whom it is offered.
type State string

// The states. In all but Off the node serves whoever comes.
const (
	On       State = "on"
	Arriving State = "arriving" // only the clients that are shifted are sent there
	Leaving  State = "leaving"  // only those that are not
	Off      State = "off"
)

// A Service is one role at one node. The zero value is On.
type Service struct {
	State   State `json:"state"`
	Shifted int   `json:"shifted,omitempty"` // percent of all clients, 0 to 100; the same ones at every node
}

func (s Service) String() string {
	if s.State == Arriving || s.State == Leaving {
		return fmt.Sprintf("%s %d%%", s.State, s.Shifted)
	}
	return string(s.State)
}

// Takes reports whether the client with that key is sent there. Who is shifted at 10 % is so at 50 %.
func (s Service) Takes(key string) bool {
	switch s.State {
	case Arriving:
		return percentile(key) < s.Shifted
	case Leaving:
		return percentile(key) >= s.Shifted
	}
	return s.State != Off
}

func percentile(key string) int {
	sum := sha256.Sum256([]byte(key))
	return int(binary.BigEndian.Uint32(sum[:]) % 100)
}
