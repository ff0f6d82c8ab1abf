package discovery

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
)

// A Node is the part of a node record that concerns serving clients. The zero value serves every role.
type Node struct {
	Record   crm.RecordID
	Node     crm.NodeID
	Site     string
	City     string
	Master   bool
	Voter    bool
	Removed  bool
	URL      string // such as https://lisbon.example.com; if empty, no clients are sent to the node
	Services map[Role]Service
	Drain    Command
	Restart  Command
	Version  string // binary version that the node reported after its last restart command

	RequestedURL string // a replica's new URL, until an admin approves it
}

// A Command is an admin's drain or restart command to a node, with the node's acknowledgment.
type Command struct {
	Rev          crm.Rev   `json:"rev"` // revision at which it was committed; 0 if there is no command
	At           time.Time `json:"at"`
	By           string    `json:"by"`
	Forced       bool      `json:"forced,omitempty"`
	Acknowledged bool      `json:"acknowledged"`
	Refusal      string    `json:"refusal,omitempty"` // why the node did not carry it out
}

// Issued reports whether there is a command.
func (c Command) Issued() bool { return c.Rev != 0 }

// Pending reports whether the command is issued but not yet acknowledged.
func (c Command) Pending() bool { return c.Issued() && !c.Acknowledged }

// Done reports whether the node has acknowledged that it carried out the command.
func (c Command) Done() bool { return c.Acknowledged && c.Refusal == "" }

var serviceFields = map[Role]struct{ state, shifted crm.FieldID }{
	Application: {crm.NodeApplication, crm.NodeApplicationShifted},
	Platform:    {crm.NodePlatform, crm.NodePlatformShifted},
}

// NodeOf decodes a node record. An invalid URL is treated as empty.
func NodeOf(rec *crm.Record) Node {
	text := func(f crm.FieldID) string { return rec.Value(f).Str() }
	n := Node{Record: rec.ID, Node: crm.NodeID(rec.Value(crm.NodeNumber).Int()), Site: text(crm.NodeSite), City: text(crm.NodeCity),
		Master: text(crm.NodeRole) == "master", Removed: text(crm.NodeStatus) == "removed", Version: text(crm.NodeBinaryVersion), Services: map[Role]Service{}}
	n.Voter = n.Master && text(crm.NodeSuffrage) != "nonvoter"
	n.URL, _ = nodeurl.Parse(text(crm.NodeURL))
	if url, _ := nodeurl.Parse(text(crm.NodeRequestedURL)); url != n.URL && !n.Removed {
		n.RequestedURL = url
	}
	for role, f := range serviceFields {
		n.Services[role] = Service{cmp.Or(State(text(f.state)), On), int(min(max(rec.Value(f.shifted).Int(), 0), 100))}
	}
	if rec.Value(crm.NodeDrain).Bool() {
		n.Drain = commandOf(rec, crm.NodeDrain, crm.NodeDrainedRev)
		if rec.Value(crm.NodeDrainedRev).Int() == -int64(n.Drain.Rev) {
			n.Drain.Acknowledged = true
			n.Drain.Refusal = fmt.Sprintf("the node was resumed at the branch and accepts edits; "+
				"run `tradepost node resume %d` on a master before draining it again", n.Node)
		}
	}
	if !rec.Value(crm.NodeRestart).IsNull() {
		n.Restart = commandOf(rec, crm.NodeRestart, crm.NodeRestartedRev)
		n.Restart.Forced = rec.Value(crm.NodeRestartForced).Bool()
	}
	if n.Restart.Acknowledged {
		n.Restart.Refusal = text(crm.NodeRestartRefusal)
	}
	return n
}

// commandOf decodes a command. Commands are identified by revision, so a late acknowledgment of an earlier
// one is ignored.
func commandOf(rec *crm.Record, commandField, ackField crm.FieldID) Command {
	s := rec.Cell(commandField).Stamp
	return Command{Rev: s.Rev, At: s.HLC.Time().UTC(), By: s.Actor, Acknowledged: rec.Value(ackField).Int() == int64(s.Rev)}
}

// LocalView returns the node as it sees itself: a drain that was ended at the branch (see [Node.ResumeOp])
// is cleared. All other nodes still treat the node as drained, because otherwise a branch could override
// the masters and attract clients and their tokens.
func (n Node) LocalView() Node {
	if n.Drain.Refusal != "" {
		n.Drain = Command{}
	}
	return n
}

// Serves reports whether the node serves clients of the role, ignoring any pending restart.
func (n Node) Serves(role Role) bool {
	return !n.Removed && !n.Drain.Issued() && n.Services[role].State != Off
}
