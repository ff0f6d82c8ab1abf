package crm

import "cmp"

// A Stamp identifies the mutation that last set a field, and its author.
type Stamp struct {
	Rev   Rev    // revision at which it was decided; Pending until then
	HLC   HLC    // effective time: used between concurrent edits only
	Node  NodeID // the node that accepted the edit
	Seq   Seq    // the edit's sequence number at that node
	Actor string // the author; an id, never a name or address
}

// Derived reports whether the value was computed from other values. No mutation set it, so overwriting it
// loses no edit and never causes a conflict. Its Rev and HLC are those of the decision that computed it.
func (s Stamp) Derived() bool { return s.Node == 0 }

// SeenBy reports whether a reader saw the value with stamp s, given the record version that the reader got
// from node.
func (s Stamp) SeenBy(node NodeID, version Version) bool {
	return s.Rev <= version.Rev || s.Node == node && s.Seq <= version.Seq
}

// CompareStampsNewestFirst is a total order of stamps, by descending revision and then time.
func CompareStampsNewestFirst(a, b Stamp) int {
	return cmp.Or(cmp.Compare(b.Rev, a.Rev), cmp.Compare(b.HLC, a.HLC), cmp.Compare(b.Node, a.Node),
		cmp.Compare(b.Seq, a.Seq), cmp.Compare(b.Actor, a.Actor))
}

// FieldCombinedRev is the system cell that holds the latest revision whose change to a counter or set was
// combined with a concurrent one. The field then has the stamp of the later change only, so a deletion by
// that change's node needs this revision to tell that it had not seen the other. The second of two
// concurrent restores also sets it, because it replaces the first one's FieldRestored.
const FieldCombinedRev FieldID = 10
