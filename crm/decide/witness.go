package decide

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// tellShorter notes that a node's log has lost entries: it can only grow. The new head
// stands, and the old one is in the note.
func (d *decider) tellShorter(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	for _, c := range op.Cells {
		old := r.Cell(crm.NodeWitness)
		if c.Field != crm.NodeWitness || old == nil || c.Value.Equal(old.Value) {
			continue
		}
		had, has := witnessSize(old.Value), witnessSize(c.Value)
		if has > had {
			continue
		}
		msg := fmt.Sprintf("node %d at %s had %d entries in its record of who saw and did what, and now it has %d others: somebody has changed or removed the directory audit on its disk",
			r.Value(crm.NodeNumber).Int(), r.Value(crm.NodeSite).Str(), had, has)
		d.park(d.fieldNote("conflict", i, e, r, e.FieldByID(crm.NodeWitness), op), crm.CodeTampered, msg, side(c.Value, d.stamp), side(old.Value, old.Stamp))
		d.verdict(crm.Merged, crm.CodeTampered, msg)
	}
}

// witnessSize is the number of entries in a head, SIZE:ROOT; 0 if it is none.
func witnessSize(v crm.Value) int64 {
	size, _, _ := strings.Cut(v.Str(), ":")
	n, err := strconv.ParseInt(size, 10, 64)
	if err != nil {
		return 0
	}
	return n
}
