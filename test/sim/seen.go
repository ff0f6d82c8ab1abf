package sim

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A write is what one edit did to a record: it set a field, or added an element to a set.
type write struct {
	record store.RecordKey
	field  crm.FieldID // 0 if no page shows who made the change, as for a deletion or a counter's delta
	elem   string      // "" unless the field is a set
	stamp  crm.Stamp   // only the actor and the node are used
}

// hadSeen is the definition of "the author had seen it" for all invariants. The author of e had seen w if the
// page on which e was made showed w, or showed a value whose own author had seen w. If no page could have shown
// w, as when e does not name w's record, the author had seen whatever the node had.
//
// It relies on what the simulator observed, never on what a mutation claims.
func (h *History) hadSeen(e *Edit, w write) bool {
	if e == nil || w.field == 0 || e.Screens[w.record].Stamps == nil {
		return h.nodeHad(e, h.editOf(w.stamp))
	}
	return h.sawOnPage(e, w)
}

// sawOnPage is hadSeen for checks that require a page as evidence.
func (h *History) sawOnPage(e *Edit, w write) bool {
	for ; e != nil; e = h.editOf(e.Screens[w.record].Stamps[w.field]) {
		if e.Screens[w.record].shows(w) {
			return true
		}
	}
	return false
}

// shows reports whether the screen, which must be one of w's record, displays w.
func (s Screen) shows(w write) bool {
	stamp, ok := s.Stamps[w.field]
	if w.elem != "" {
		stamp, ok = s.Elems[w.field][w.elem]
	}
	return ok && sameAuthor(stamp, w.stamp)
}

// nodeHad reports whether the disk that accepted e had the other edit at that time. A master has every edit that
// was decided before its own. It is true if either change is not a script edit, and is given as nil.
func (h *History) nodeHad(e, other *Edit) bool {
	switch {
	case e == nil || other == nil:
		return true
	case e.Node == other.Node && other.At <= e.At && (e.Disk == other.Disk || other.At < h.CopiedAt[e.Disk]):
		return true
	}
	t, last := h.Timeline(e.NodeTimeline), e.NodeRev
	if h.Nodes[e.Node].Role == roleMaster {
		if d := h.SurvivingDecision(e.ID); d != nil {
			t, last = h.NewestTimeline(), d.Rev
		}
	}
	for ; t != nil; t, last = t.parent, min(last, t.StartRev) {
		if d := t.DecisionFor(other.ID); d != nil && d.Rev <= last {
			return true
		}
	}
	return false
}

// onCopiedDisks reports whether two edits were made on different copies of one node's disk.
func onCopiedDisks(a, b *Edit) bool {
	return a != nil && b != nil && a.Node == b.Node && a.Disk != b.Disk
}
