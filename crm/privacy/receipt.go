package privacy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// A Receipt reports the progress of an erasure: which nodes have erased the data, and what remains.
type Receipt struct {
	Erasure       string       `json:"erasure"` // its ID
	RequestedAt   time.Time    `json:"requested_at"`
	By            string       `json:"by"`
	Reason        string       `json:"reason,omitempty"`
	Records       int          `json:"records"` // number of records erased, anonymized, or reduced to name and address
	Cleaned       int          `json:"cleaned"` // number of other records from which mentions were removed
	Nodes         []NodeStatus `json:"nodes"`
	Pending       int          `json:"pending"`                    // number of nodes that have not confirmed yet
	SearchedAt    time.Time    `json:"searched_at,omitzero"`       // when the masters last searched for the person
	Remaining     []Held       `json:"held"`                       // what that search found
	Unlisted      int          `json:"unlisted,omitempty"`         // number of further records that it found
	Unsearched    int          `json:"unsearched_files,omitempty"` // number of files, such as images, that it could not read
	RetainedUntil string       `json:"due,omitempty"`              // date on which the last hold expires
	Complete      bool         `json:"complete"`                   // all nodes have confirmed, and the final search found nothing
	IssuedAt      time.Time    `json:"issued_at"`
}

// A Held describes one record that still refers to the person, or may.
type Held struct {
	Record string `json:"record"` // entity:id
	Code   Reason `json:"code" enum:"shared,partial,ambiguous,linked,file,unsearchable,excluded,others_field,setting,retained"`
	Reason string `json:"reason"`
	Until  string `json:"until,omitempty"` // YYYY-MM-DD
}

// findings is the stored result of a search. It has no personal data.
type findings struct {
	Groups     []heldGroup `json:"groups,omitempty"`
	Unlisted   int         `json:"unlisted,omitempty"`
	Unsearched int         `json:"unsearched,omitempty"`
}

// A heldGroup lists the records that remain for the same reason.
type heldGroup struct {
	Code    Reason            `json:"code"`
	Reason  string            `json:"reason"`
	Records map[string]string `json:"records"` // the end of each one's retention period, or "", by entity:id
}

// listOrder has the reasons in the order in which a receipt lists them. If there are too many records, the last are counted.
var listOrder = []Reason{Excluded, InFile, Setting, Linked, Unsearchable, Retained, Shared, Ambiguous, OthersField, Partial}

// findings returns the value of crm.ErasureFindings for a plan that has nothing left to do.
func (p *Plan) findings() crm.Value {
	out, room := findings{Unsearched: p.Unsearched}, crm.MaxText*7/8
	for _, code := range listOrder {
		for _, s := range p.Steps {
			if s.remainsFor() != code {
				continue
			}
			reason, until := cmp.Or(s.Reason, code.Text()), ""
			if !s.Until.IsZero() {
				until = s.Until.Format(time.DateOnly)
			}
			i := slices.IndexFunc(out.Groups, func(g heldGroup) bool { return g.Reason == reason })
			if room -= len(`"":"",` + s.Subject() + until); i < 0 {
				room -= len(reason)
			}
			if room < 0 {
				out.Unlisted++
			} else if i < 0 {
				out.Groups = append(out.Groups, heldGroup{code, reason, map[string]string{s.Subject(): until}})
			} else {
				out.Groups[i].Records[s.Subject()] = until
			}
		}
	}
	b, _ := json.Marshal(out) // strings and numbers always encode
	return crm.TextValue(string(b))
}

// remainsFor returns the main reason why a step leaves something, or "".
func (s Step) remainsFor() Reason {
	if s.Outcome == Kept && s.Entity.Owned && len(s.Matches) == 0 { // its document is listed
		return ""
	}
	if !s.Until.IsZero() {
		return Retained
	}
	for _, code := range listOrder {
		if slices.ContainsFunc(s.Matches, func(m Match) bool { return m.Reason == code }) {
			return code
		}
	}
	return ""
}

// A NodeStatus is the erasure status of a node that existed when the erasure was made.
type NodeStatus struct {
	Node  int64      `json:"node"`
	Site  string     `json:"site"`
	Role  string     `json:"role"`
	State string     `json:"state"` // erased, pending or removed
	At    *time.Time `json:"at,omitempty"`
}

// ReceiptOf returns the receipt for an erasure and its parts.
func ReceiptOf(v Records, erasure *crm.Record, now time.Time) (Receipt, error) {
	r := Receipt{Erasure: erasure.ID.String(), RequestedAt: erasure.Value(crm.ErasureRequestedAt).Time(),
		By: erasure.Value(crm.FieldCreatedBy).Str(), Reason: erasure.Value(crm.ErasureReason).Str(),
		Nodes: []NodeStatus{}, Remaining: []Held{}, RetainedUntil: erasure.Value(crm.ErasureDue).String(), IssuedAt: now}
	parts, err := partsOf(v, erasure.ID)
	if err != nil {
		return r, err
	}
	parts = append(parts, erasure)
	r.Records = len(listedIn(v, parts, crm.ErasureRecords, crm.ErasureNameRetained, crm.ErasureAnonymized))
	r.Cleaned = len(listedIn(v, parts, crm.ErasureCleaned))
	if err := r.addFindings(erasure); err != nil {
		return r, err
	}
	for node, err := range v.Scan(v.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return r, err
		}
		if status := statusOf(node, parts); status.State != "" {
			if r.Nodes = append(r.Nodes, status); status.State == "pending" {
				r.Pending++
			}
		}
	}
	slices.SortFunc(r.Nodes, func(a, b NodeStatus) int { return int(a.Node - b.Node) })
	r.Complete = r.Pending == 0 && len(r.Remaining) == 0
	return r, nil
}

func (r *Receipt) addFindings(erasure *crm.Record) error {
	text := erasure.Value(crm.ErasureFindings).Str()
	if text == "" {
		return nil
	}
	var found findings
	if err := json.Unmarshal([]byte(text), &found); err != nil {
		return fmt.Errorf("read the findings of erasure %s: %w", erasure.ID, err)
	}
	r.SearchedAt, r.Unlisted, r.Unsearched = erasure.Value(crm.ErasureSearchedAt).Time(), found.Unlisted, found.Unsearched
	for _, g := range found.Groups {
		for _, subject := range slices.Sorted(maps.Keys(g.Records)) {
			r.Remaining = append(r.Remaining, Held{subject, g.Code, g.Reason, g.Records[subject]})
		}
	}
	return nil
}

// statusOf returns how far a node has applied the parts of an erasure. Its State is "" if the node joined after them.
func statusOf(node *crm.Record, parts []*crm.Record) NodeStatus {
	s := NodeStatus{Node: node.Value(crm.NodeNumber).Int(), Site: node.Value(crm.NodeSite).Str(), Role: node.Value(crm.NodeRole).Str()}
	removed := node.Value(crm.NodeStatus).Str() == "removed"
	var last time.Time
	for _, part := range parts {
		i := slices.Index(part.Value(crm.ErasureAcknowledged).Set(), strconv.FormatInt(s.Node, 10))
		switch {
		case crm.ErasurePending(part, node), part.Value(crm.ErasureSearching).Bool() && s.Role == "master" && !removed:
			s.State = "pending"
			return s
		case i >= 0:
			if at := part.Cell(crm.ErasureAcknowledged).Elems[i].HLC.Time(); at.After(last) {
				last = at
			}
		case removed && node.Cell(crm.FieldCreatedAt).Stamp.Rev < part.Cell(crm.FieldCreatedAt).Stamp.Rev:
			s.State = "removed"
			return s
		}
	}
	if !last.IsZero() {
		s.State, s.At = "erased", &last
	}
	return s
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
	line("records erased or reduced to what is retained: %d", r.Records)
	line("records with mentions removed: %d", r.Cleaned)
	for _, n := range r.Nodes {
		state := map[string]string{"pending": "erasure not yet confirmed", "removed": "removed from the cluster; its disk must be destroyed"}[n.State]
		if n.At != nil {
			state = "erased, " + formatTime(*n.At)
		}
		line("node %d (%s, %s): %s", n.Node, singleLine.Replace(n.Site), n.Role, state)
	}
	if !r.SearchedAt.IsZero() {
		line("searched again: %s", formatTime(r.SearchedAt))
	}
	for _, held := range r.Remaining {
		if held.Until != "" {
			line("retained until %s: %s, %s", held.Until, held.Record, singleLine.Replace(held.Reason))
		} else {
			line("not erased: %s, %s", held.Record, held.Reason)
		}
	}
	if r.Unlisted > 0 {
		line("further records not erased: %d", r.Unlisted)
	}
	if r.Unsearched > 0 {
		line("files of other records that could not be searched, such as images and PDFs: %d", r.Unsearched)
	}
	line("not covered: earlier backups and exports, reasons in audit logs, unfinished imports, names of imported files")
	line("not verified: a PostgreSQL mirror, which applies the erasure only while it runs")
	switch {
	case r.Pending > 0:
		line("state: pending at %d of %d nodes", r.Pending, len(r.Nodes))
	case !r.Complete:
		line("state: erased except for the records listed above")
	default:
		line("state: complete")
	}
	line("issued: %s", formatTime(r.IssuedAt))
	return b.String()
}
