package crm

import (
	"fmt"
	"strconv"
	"strings"
)

// CodeTampered is the code of a log that is not what it was.
const CodeTampered Code = "audit_tampered"

// tellShorter notes that a node's log has lost entries: it can only grow. The new head
// stands, and the old one is in the note.
func (d *decider) tellShorter(i int, e *Entity, r *Record, op *Op) {
	for _, c := range op.Cells {
		old := r.Cell(NodeWitness)
		if c.Field != NodeWitness || old == nil || c.Value.Equal(old.Value) {
			continue
		}
		had, has := witnessSize(old.Value), witnessSize(c.Value)
		if has > had {
			continue
		}
		msg := fmt.Sprintf("node %d at %s had %d entries in its record of who saw and did what, and now it has %d others: somebody has changed or removed the directory audit on its disk",
			r.Value(NodeNumber).Int(), r.Value(NodeSite).Str(), had, has)
		d.park(d.fieldNote("conflict", i, e, r, e.FieldByID(NodeWitness), op), CodeTampered, msg, side(c.Value, d.stamp), side(old.Value, old.Stamp))
		d.verdict(Merged, CodeTampered, msg)
	}
}

// witnessSize is the number of entries in a head, SIZE:ROOT; 0 if it is none.
func witnessSize(v Value) int64 {
	size, _, _ := strings.Cut(v.Str(), ":")
	n, err := strconv.ParseInt(size, 10, 64)
	if err != nil {
		return 0
	}
	return n
}
