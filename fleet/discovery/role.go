package discovery

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// A Role is a kind of service that a node provides to clients.
type Role string

// The roles.
const (
	Application Role = "application" // the web app, its help and the portal
	Platform    Role = "platform"    // the API, imports by API clients, and scheduled reports
)

// Roles lists all roles.
var Roles = []Role{Application, Platform}

// RoleOf returns the role with the given name. It also accepts the component names that placement specs
// use, such as "web" or "sdk".
func RoleOf(name string) (Role, bool) {
	switch name {
	case "application", "web", "help":
		return Application, true
	case "platform", "sdk", "async", "discovery":
		return Platform, true
	}
	return "", false
}

// A State says whether a node serves a role and which clients are sent to it.
type State string

// The states. In every state except Off, the node serves any client that connects.
const (
	On          State = "on"
	ShiftingIn  State = "arriving" // only shifted clients are sent to the node
	ShiftingOut State = "leaving"  // only clients that have not been shifted are sent to the node
	Off         State = "off"
)

// A Service is one role at one node. The zero value is On.
type Service struct {
	State   State `json:"state"`
	Shifted int   `json:"shifted,omitempty"` // percentage of all clients that a traffic shift has moved, 0 to 100; selects the same clients on every node
}

func (s Service) String() string {
	if s.State == ShiftingIn || s.State == ShiftingOut {
		return fmt.Sprintf("%s %d%%", s.State, s.Shifted)
	}
	return string(s.State)
}

// ReceivesClient reports whether the client with the given key is sent to this service. A client that is
// shifted at 10% stays shifted at 50%.
func (s Service) ReceivesClient(key string) bool {
	switch s.State {
	case ShiftingIn:
		return shiftBucket(key) < s.Shifted
	case ShiftingOut:
		return shiftBucket(key) >= s.Shifted
	}
	return s.State != Off
}

func shiftBucket(key string) int {
	sum := sha256.Sum256([]byte(key))
	return int(binary.BigEndian.Uint32(sum[:]) % 100)
}
