package discovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Query is a client's question.
type Query struct {
	Role  Role
	Site  string     // where he works; "": at head office, with all records
	Key   string     // any text that stays the same for him: it decides when he is shifted
	Asked crm.NodeID // the node that answers
}

// A Hint is what is heard of a node. The zero value says nothing.
type Hint struct {
	RTT     time.Duration // from the client's site; 0: unknown
	Trouble string        // why it may not answer
}

// An Endpoint is a node that a client may try.
type Endpoint struct {
	Node      crm.NodeID `json:"node"`
	Site      string     `json:"site"`
	URL       string     `json:"url,omitempty"`     // absent: only for who knows the way there already
	Local     bool       `json:"local,omitempty"`   // it stands at the client's site
	RTTMillis float64    `json:"rtt_ms,omitempty"`  // from the client's site; absent: unknown
	Standby   bool       `json:"standby,omitempty"` // a shift has this client elsewhere
	Trouble   string     `json:"trouble,omitempty"` // why it may not answer
}

// Nearest returns the nodes that serve the role and hold the client's territories, in the order in
// which he tries them: healthy before troubled, then those that a shift gives him, then those of his
// site, then by round trip with the unmeasured last. Among equals he stays where he has asked.
func (f Fleet) Nearest(q Query, hints map[crm.NodeID]Hint) []Endpoint {
	asked, _ := f.Node(q.Asked)
	out := []Endpoint{}
	for _, n := range f.Nodes {
		if n.Node == q.Asked {
			n = n.Locally()
		}
		if !n.Serves(q.Role) || !f.holds(n, q.Site) {
			continue
		}
		e := Endpoint{Node: n.Node, Site: n.Site, URL: n.URL, Local: n.Site == cmp.Or(q.Site, asked.Site),
			Standby: !n.Services[q.Role].Takes(q.Key), Trouble: hints[n.Node].Trouble}
		if !e.Local {
			e.RTTMillis = float64(max(hints[n.Node].RTT, 0).Microseconds()) / 1000
		}
		if n.Restart.Pending() {
			e.Trouble = "it restarts"
		}
		out = append(out, e)
	}
	slices.SortStableFunc(out, func(a, b Endpoint) int {
		return cmp.Or(first(a.Trouble == "", b.Trouble == ""), first(!a.Standby, !b.Standby), first(a.Local, b.Local),
			first(a.RTTMillis > 0, b.RTTMillis > 0), cmp.Compare(a.RTTMillis, b.RTTMillis), first(a.Node == q.Asked, b.Node == q.Asked))
	})
	return out
}

// first orders true before false.
func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
