package discovery

import (
	"cmp"
	"fmt"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Node is what the record of a node says of its work for clients. The zero value serves every role.
type Node struct {
	Record   crm.RecordID
	Node     crm.NodeID
	Site     string
	City     string
	Master   bool
	Voter    bool
	Removed  bool
	URL      string // as https://lisbon.example.com; "": no client is sent there
	Services map[Role]Service
	Drain    Order
	Restart  Order
	Program  string // its version when it last answered a restart
}

// An Order is something that an admin has told a node to do, and the node's answer.
type Order struct {
	Rev      crm.Rev   `json:"rev"` // at which it was decided; 0: there is none
	At       time.Time `json:"at"`
	By       string    `json:"by"`
	Forced   bool      `json:"forced,omitempty"`
	Answered bool      `json:"answered"`
	Refusal  string    `json:"refusal,omitempty"` // why the node has not done it
}

// Given reports whether there is an order.
func (o Order) Given() bool { return o.Rev != 0 }

// Pending reports whether the node has yet to answer.
func (o Order) Pending() bool { return o.Given() && !o.Answered }

// Done reports whether the node has said that it is carried out.
func (o Order) Done() bool { return o.Answered && o.Refusal == "" }

var serviceFields = map[Role]struct{ state, shifted crm.FieldID }{
	Application: {crm.NodeApplication, crm.NodeApplicationShifted},
	Platform:    {crm.NodePlatform, crm.NodePlatformShifted},
}

// NodeOf reads the record of a node. An address that [CheckURL] refuses counts as none.
func NodeOf(rec *crm.Record) Node {
	text := func(f crm.FieldID) string { return rec.Value(f).Str() }
	n := Node{Record: rec.ID, Node: crm.NodeID(rec.Value(crm.NodeNumber).Int()), Site: text(crm.NodeSite), City: text(crm.NodeCity),
		Master: text(crm.NodeRole) == "master", Removed: text(crm.NodeStatus) == "removed", Program: text(crm.NodeProgram), Services: map[Role]Service{}}
	n.Voter = n.Master && text(crm.NodeSuffrage) != "nonvoter"
	if url := text(crm.NodeURL); url != "" && CheckURL(url) == nil {
		n.URL = url
	}
	for role, f := range serviceFields {
		n.Services[role] = Service{cmp.Or(State(text(f.state)), On), int(min(max(rec.Value(f.shifted).Int(), 0), 100))}
	}
	if rec.Value(crm.NodeDrain).Bool() {
		n.Drain = orderOf(rec, crm.NodeDrain, crm.NodeDrained)
		if rec.Value(crm.NodeDrained).Int() == -int64(n.Drain.Rev) {
			n.Drain.Answered = true
			n.Drain.Refusal = fmt.Sprintf("it was resumed at the branch, and takes edits; `tradepost node resume %d` at a master comes before a new drain", n.Node)
		}
	}
	if !rec.Value(crm.NodeRestart).IsNull() {
		n.Restart = orderOf(rec, crm.NodeRestart, crm.NodeRestarted)
		n.Restart.Forced = rec.Value(crm.NodeRestartForced).Bool()
	}
	if n.Restart.Answered {
		n.Restart.Refusal = text(crm.NodeRestartRefusal)
	}
	return n
}

// orderOf knows an order by its Rev, so that a late answer to an earlier one does not count.
func orderOf(rec *crm.Record, given, answered crm.FieldID) Order {
	s := rec.Cell(given).Stamp
	return Order{Rev: s.Rev, At: s.HLC.Time().UTC(), By: s.Actor, Answered: rec.Value(answered).Int() == int64(s.Rev)}
}

// Locally returns the node as it sees itself: without a drain that was ended there. For all others that
// drain stands, or a branch could have clients and their tokens sent to it against head office's will.
func (n Node) Locally() Node {
	if n.Drain.Refusal != "" {
		n.Drain = Order{}
	}
	return n
}

// Serves reports whether the node answers clients of the role, apart from a restart.
func (n Node) Serves(role Role) bool {
	return !n.Removed && !n.Drain.Given() && n.Services[role].State != Off
}
