package privacy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Receipt reports the progress of an erasure: which nodes have erased the data, and what is retained.
type Receipt struct {
	Erasure       string       `json:"erasure"` // its ID
	RequestedAt   time.Time    `json:"requested_at"`
	By            string       `json:"by"`
	Reason        string       `json:"reason,omitempty"`
	Records       int          `json:"records"` // number of records erased, or reduced to name and address
	Nodes         []NodeStatus `json:"nodes"`
	Pending       int          `json:"pending"` // number of nodes that have not confirmed yet
	Retained      []Held       `json:"held"`
	RetainedUntil string       `json:"due,omitempty"` // date on which the last hold expires
	Complete      bool         `json:"complete"`
	IssuedAt      time.Time    `json:"issued_at"`
}

// A NodeStatus is the erasure status of a node that existed when the erasure was made.
type NodeStatus struct {
	Node  int64      `json:"node"`
	Site  string     `json:"site"`
	Role  string     `json:"role"`
	State string     `json:"state"` // erased, pending or removed
	At    *time.Time `json:"at,omitempty"`
}

// ReceiptOf returns the receipt for an erasure. nodes holds the records of all nodes.
func ReceiptOf(erasure *crm.Record, nodes []*crm.Record, now time.Time) (Receipt, error) {
	retained, err := RetainedRecords(erasure)
	r := Receipt{Erasure: erasure.ID.String(), RequestedAt: erasure.Value(crm.ErasureRequestedAt).Time(), By: erasure.Value(crm.FieldCreatedBy).Str(), Reason: erasure.Value(crm.ErasureReason).Str(),
		Records: len(erasure.Value(crm.ErasureRecords).Set()) + len(erasure.Value(crm.ErasureNameRetained).Set()), Nodes: []NodeStatus{}, Retained: append([]Held{}, retained...), RetainedUntil: erasure.Value(crm.ErasureDue).String(), IssuedAt: now}
	acks := erasure.Cell(crm.ErasureAcknowledged)
	for _, n := range nodes {
		status := NodeStatus{Node: n.Value(crm.NodeNumber).Int(), Site: n.Value(crm.NodeSite).Str(), Role: n.Value(crm.NodeRole).Str(), State: "pending"}
		i := -1
		if acks != nil {
			i = slices.Index(acks.Value.Set(), strconv.FormatInt(status.Node, 10))
		}
		switch {
		case i >= 0:
			at := acks.Elems[i].HLC.Time()
			status.State, status.At = "erased", &at
		case crm.ErasurePending(erasure, n):
			r.Pending++
		case n.Value(crm.NodeStatus).Str() == "removed" && n.Cell(crm.FieldCreatedAt).Stamp.Rev < erasure.Cell(crm.FieldCreatedAt).Stamp.Rev:
			status.State = "removed"
		default:
			continue // the node joined after the erasure
		}
		r.Nodes = append(r.Nodes, status)
	}
	slices.SortFunc(r.Nodes, func(a, b NodeStatus) int { return int(a.Node - b.Node) })
	r.Complete = r.Pending == 0 && r.RetainedUntil == ""
	return r, err
}

// Text returns the receipt in the form that is signed and printed. It does not identify the erased person.
func (r Receipt) Text() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	formatTime := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
	singleLine := strings.NewReplacer("\n", " ", "\r", " ")
	line("tradepost receipt of erasure %s", r.Erasure)
	line("requested: %s, entered by %s", formatTime(r.RequestedAt), singleLine.Replace(r.By))
	if r.Reason != "" {
		line("reason: %s", singleLine.Replace(r.Reason))
	}
	line("records: %d", r.Records)
	for _, n := range r.Nodes {
		state := map[string]string{"pending": "erasure not yet confirmed", "removed": "removed from the cluster; its disk must be destroyed"}[n.State]
		if n.At != nil {
			state = "erased, " + formatTime(*n.At)
		}
		line("node %d (%s, %s): %s", n.Node, singleLine.Replace(n.Site), n.Role, state)
	}
	for _, record := range r.Retained {
		line("retained until %s: %s, %s", record.Until, record.Record, record.Reason)
	}
	switch {
	case r.Pending > 0:
		line("state: pending at %d nodes", r.Pending)
	case r.RetainedUntil != "":
		line("state: complete except for records retained until %s", r.RetainedUntil)
	default:
		line("state: complete")
	}
	line("issued: %s", formatTime(r.IssuedAt))
	return b.String()
}
