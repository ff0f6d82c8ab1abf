package privacy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/disclosure"
)

// findings is the stored result of a search. It has no personal data.
type findings struct {
	Groups     []heldGroup `json:"groups,omitempty"`
	Unlisted   int         `json:"unlisted,omitempty"`
	Unsearched int         `json:"unsearched,omitempty"`
}

// A heldGroup lists the records that remain for the same reason.
type heldGroup struct {
	Code    disclosure.Reason `json:"code"`
	Reason  string            `json:"reason"`
	Records map[string]string `json:"records"` // the end of each one's retention period, or "", by entity:id
}

// listOrder has the reasons in the order in which a receipt lists them. If there are too many records, the last are counted.
var listOrder = []disclosure.Reason{
	disclosure.Excluded, disclosure.Unbounded, disclosure.InFile, disclosure.Setting, disclosure.Linked, disclosure.Unsearchable,
	disclosure.Retained, disclosure.Shared, disclosure.Ambiguous, disclosure.OthersField, disclosure.Partial,
}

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
func (s Step) remainsFor() disclosure.Reason {
	if s.Outcome == Kept && s.Entity.Owned && len(s.Matches) == 0 { // its document is listed
		return ""
	}
	if !s.Until.IsZero() {
		return disclosure.Retained
	}
	for _, code := range listOrder {
		if slices.ContainsFunc(s.Matches, func(m Match) bool { return m.Reason == code }) {
			return code
		}
	}
	return ""
}

// ReceiptOf returns the receipt for an erasure and its parts.
func ReceiptOf(v Records, erasure *crm.Record, now time.Time) (disclosure.Receipt, error) {
	r := disclosure.Receipt{Erasure: erasure.ID.String(), RequestedAt: erasure.Value(crm.ErasureRequestedAt).Time(),
		By: erasure.Value(crm.FieldCreatedBy).Str(), Reason: erasure.Value(crm.ErasureReason).Str(),
		Nodes: []disclosure.NodeStatus{}, Remaining: []disclosure.Held{}, RetainedUntil: erasure.Value(crm.ErasureDue).String(), IssuedAt: now}
	parts, err := partsOf(v, erasure.ID)
	if err != nil {
		return r, err
	}
	parts = append(parts, erasure)
	r.Records = len(listedIn(v, parts, crm.ErasureRecords, crm.ErasureNameRetained, crm.ErasureAnonymized))
	r.Cleaned = len(listedIn(v, parts, crm.ErasureCleaned))
	if err := addFindings(&r, erasure); err != nil {
		return r, err
	}
	backlog, err := BacklogOf(v, erasure, now)
	if err != nil {
		return r, err
	}
	if until := erasure.Value(crm.ErasureKeptUntil); !until.IsNull() {
		r.IdentifiersKeptUntil = until.Time()
	}
	searching := erasure.Value(crm.ErasureSearching).Bool() || backlog.HasUnsearched(erasure)
	for node, err := range v.Scan(v.Schema().EntityByID(crm.EntityNode)) {
		if err != nil {
			return r, err
		}
		if status := statusOf(node, parts, searching); status.State != "" {
			if r.Nodes = append(r.Nodes, status); status.State == "pending" {
				r.Pending++
			}
		}
	}
	slices.SortFunc(r.Nodes, func(a, b disclosure.NodeStatus) int { return int(a.Node - b.Node) })
	r.Complete = r.Pending == 0 && len(r.Remaining) == 0
	return r, nil
}

func addFindings(r *disclosure.Receipt, erasure *crm.Record) error {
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
			held := disclosure.Held{Record: subject, Code: g.Code, Reason: g.Reason, Until: g.Records[subject]}
			r.Remaining = append(r.Remaining, held)
		}
	}
	return nil
}

// statusOf returns how far a node has applied the parts of an erasure. Its State is "" if the node joined after them.
func statusOf(node *crm.Record, parts []*crm.Record, searching bool) disclosure.NodeStatus {
	s := disclosure.NodeStatus{Node: node.Value(crm.NodeNumber).Int(), Site: node.Value(crm.NodeSite).Str(), Role: node.Value(crm.NodeRole).Str()}
	removed := node.Value(crm.NodeStatus).Str() == "removed"
	var last time.Time
	for _, part := range parts {
		i := slices.Index(part.Value(crm.ErasureAcknowledged).Set(), strconv.FormatInt(s.Node, 10))
		switch {
		case crm.ErasurePending(part, node), searching && s.Role == "master" && !removed:
			s.State = "pending"
			return s
		case i >= 0:
			if at := part.Cell(crm.ErasureAcknowledged).Elems[i].HLC.Time(); at.After(last) {
				last = at
			}
		case removed && crm.ErasureUnacknowledged(part, node):
			s.State = "removed"
			return s
		}
	}
	if !last.IsZero() {
		s.State, s.At = "erased", &last
	}
	return s
}
