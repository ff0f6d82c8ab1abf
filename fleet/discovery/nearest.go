package discovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Query is a client's discovery request.
type Query struct {
	Role        Role
	Site        string     // the client's site; "" means head office, which needs all records
	Key         string     // stable client identifier that determines when a traffic shift moves it
	QueriedNode crm.NodeID // the node that answers

	// SignInSites lists a user's own site and added sites. It is nil for a client that every node accepts, such
	// as a service account.
	SignInSites []string
}

// A Hint is the observed health and latency of a node. The zero value means unknown.
type Hint struct {
	RTT       time.Duration // from the client's site; 0 if unknown
	LastError string        // why the node may be unavailable
}

// An Endpoint is a node that a client may try.
type Endpoint struct {
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	URL       string     `json:"url,omitempty"` // if absent, only clients that already know the address can use the node
	Master    bool       `json:"master,omitempty"`
	Local     bool       `json:"local,omitempty"`      // the node is at the client's site
	RTTMillis float64    `json:"rtt_ms,omitempty"`     // from the client's site; absent if unknown
	Standby   bool       `json:"standby,omitempty"`    // a traffic shift assigns this client to another node
	LastError string     `json:"last_error,omitempty"` // why the node may be unavailable
}

// Nearest returns the nodes that serve the role, store the client's territories and let it sign in, in the
// order to try them. It prefers healthy nodes, then nodes that a traffic shift assigns to the client, then
// nodes at the client's site, then lower round-trip times (unmeasured last). Ties go to the queried node.
func (f Fleet) Nearest(q Query, hints map[crm.NodeID]Hint) []Endpoint {
	queriedNode, _ := f.Node(q.QueriedNode)
	out := []Endpoint{}
	for _, n := range f.Nodes {
		if n.Node == q.QueriedNode {
			n = n.LocalView()
		}
		if !n.Serves(q.Role) || !f.storesRecordsFor(n, q.Site) {
			continue
		}
		if q.SignInSites != nil && !f.admitsUsersOf(n, q.SignInSites...) {
			continue
		}
		e := Endpoint{Node: n.Node, Site: n.Site, URL: n.urlFrom(queriedNode), Master: n.Master,
			Local:   n.Site == cmp.Or(q.Site, queriedNode.Site),
			Standby: !n.Services[q.Role].ReceivesClient(q.Key), LastError: hints[n.Node].LastError}
		if !e.Local {
			e.RTTMillis = float64(max(hints[n.Node].RTT, 0).Microseconds()) / 1000
		}
		if n.Restart.Pending() {
			e.LastError = "restarting"
		}
		out = append(out, e)
	}
	slices.SortStableFunc(out, func(a, b Endpoint) int {
		return cmp.Or(trueFirst(a.LastError == "", b.LastError == ""), trueFirst(!a.Standby, !b.Standby), trueFirst(a.Local, b.Local),
			trueFirst(a.RTTMillis > 0, b.RTTMillis > 0), cmp.Compare(a.RTTMillis, b.RTTMillis), trueFirst(a.Node == q.QueriedNode, b.Node == q.QueriedNode))
	})
	return out
}

// trueFirst is a comparison function that orders true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
