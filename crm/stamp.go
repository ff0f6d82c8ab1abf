package crm

import "cmp"

// A Stamp says which Mutation last set a field and who asked for it.
type Stamp struct {
	Rev   Rev    // when the master decided it; Pending while it has not
	HLC   HLC    // effective time: used between concurrent edits only
	Node  NodeID // the node that took the edit
	Seq   Seq    // its number there
	Actor string // who asked; an id, never a name or address
}

// Derived reports whether the value follows from others: no Mutation has set it, so
// nobody's edit is lost with it, and it is never in conflict. Its Rev and HLC are those
// of the decision that it came with.
func (s Stamp) Derived() bool { return s.Node == 0 }

// SeenBy reports whether a screen that node rendered at t showed the value
// stamped s.
func (s Stamp) SeenBy(node NodeID, t Token) bool {
	return s.Rev <= t.Rev || s.Node == node && s.Seq <= t.Seq
}

func compareStamps(a, b Stamp) int {
	return cmp.Or(cmp.Compare(b.Rev, a.Rev), cmp.Compare(b.HLC, a.HLC), cmp.Compare(b.Node, a.Node),
		cmp.Compare(b.Seq, a.Seq), cmp.Compare(b.Actor, a.Actor))
}
