package privacy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Receipt says how far an erasure is: which nodes have forgotten, and what stays.
type Receipt struct {
	Erasure  string         `json:"erasure"` // id
	Asked    time.Time      `json:"asked"`
	By       string         `json:"by"`
	Reason   string         `json:"reason,omitempty"`
	Records  int            `json:"records"` // that were erased, or left with a name
	Nodes    []Acknowledged `json:"nodes"`
	Pending  int            `json:"pending"` // nodes that have yet to say so
	Held     []Held         `json:"held"`
	Due      string         `json:"due,omitempty"` // day from which on nothing is held
	Complete bool           `json:"complete"`
	Given    time.Time      `json:"given"`
}

// An Acknowledged is a node that was there when the erasure was made.
type Acknowledged struct {
	Node  int64      `json:"node"`
	Site  string     `json:"site"`
	Role  string     `json:"role"`
	State string     `json:"state"` // forgotten, pending, removed
	At    *time.Time `json:"at,omitempty"`
}

// ReceiptOf reads how far the erasure is. Nodes are the records of all nodes.
func ReceiptOf(erasure *crm.Record, nodes []*crm.Record, now time.Time) (Receipt, error) {
	held, err := HeldOf(erasure)
	r := Receipt{Erasure: erasure.ID.String(), Asked: erasure.Value(crm.ErasureRequestedAt).Time(), By: erasure.Value(crm.FieldCreatedBy).Str(), Reason: erasure.Value(crm.ErasureReason).Str(),
		Records: len(erasure.Value(crm.ErasureRecords).Set()) + len(erasure.Value(crm.ErasureNamed).Set()), Nodes: []Acknowledged{}, Held: append([]Held{}, held...), Due: erasure.Value(crm.ErasureDue).String(), Given: now}
	said := erasure.Cell(crm.ErasureAcknowledged)
	for _, n := range nodes {
		a := Acknowledged{Node: n.Value(crm.NodeNumber).Int(), Site: n.Value(crm.NodeSite).Str(), Role: n.Value(crm.NodeRole).Str(), State: "pending"}
		i := -1
		if said != nil {
			i = slices.Index(said.Value.Set(), strconv.FormatInt(a.Node, 10))
		}
		switch {
		case i >= 0:
			at := said.Elems[i].HLC.Time()
			a.State, a.At = "forgotten", &at
		case crm.Owes(erasure, n):
			r.Pending++
		case n.Value(crm.NodeStatus).Str() == "removed" && n.Cell(crm.FieldCreatedAt).Stamp.Rev < erasure.Cell(crm.FieldCreatedAt).Stamp.Rev:
			a.State = "removed"
		default:
			continue // it is newer
		}
		r.Nodes = append(r.Nodes, a)
	}
	slices.SortFunc(r.Nodes, func(a, b Acknowledged) int { return int(a.Node - b.Node) })
	r.Complete = r.Pending == 0 && r.Due == ""
	return r, err
}

// Text is the receipt as it is signed and printed. It names nobody who was erased.
func (r Receipt) Text() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	clock := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
	one := strings.NewReplacer("\n", " ", "\r", " ")
	line("tradepost receipt of erasure %s", r.Erasure)
	line("asked for: %s, entered by %s", clock(r.Asked), one.Replace(r.By))
	if r.Reason != "" {
		line("reason: %s", one.Replace(r.Reason))
	}
	line("records: %d", r.Records)
	for _, n := range r.Nodes {
		state := map[string]string{"pending": "has not said yet that it has forgotten", "removed": "was removed from the cluster; its disk is to be destroyed"}[n.State]
		if n.At != nil {
			state = "has forgotten, " + clock(*n.At)
		}
		line("node %d (%s, %s): %s", n.Node, one.Replace(n.Site), n.Role, state)
	}
	for _, h := range r.Held {
		line("stays until %s: %s, %s", h.Until, h.Record, h.Why)
	}
	switch {
	case r.Pending > 0:
		line("state: pending at %d nodes", r.Pending)
	case r.Due != "":
		line("state: complete but for what stays until %s", r.Due)
	default:
		line("state: complete")
	}
	line("given: %s", clock(r.Given))
	return b.String()
}
