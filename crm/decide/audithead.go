package decide

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
)

// checkAuditHead creates a review item if a node reports a different tree head for its audit log without a
// larger size. The log is append-only, so that indicates tampering. The new tree head is stored, and the
// review item keeps the old one.
func (rl *reviewList) checkAuditHead(i int, e *crm.Entity, r *crm.Record, op *crm.Op) {
	for _, c := range op.Cells {
		old := r.Cell(crm.NodeAuditHead)
		if c.Field != crm.NodeAuditHead || old == nil || c.Value.Equal(old.Value) {
			continue
		}
		oldSize, newSize := auditLogSize(old.Value), auditLogSize(c.Value)
		if newSize > oldSize {
			continue
		}
		msg := fmt.Sprintf("audit log of node %d (%s) was modified or deleted: it reported %d entries earlier "+
			"and now reports %d that do not match. Run `tradepost audit verify` on that node",
			r.Value(crm.NodeNumber).Int(), r.Value(crm.NodeSite).Str(), oldSize, newSize)
		rl.completeReview(rl.newFieldReview("conflict", i, e, r, e.FieldByID(crm.NodeAuditHead), op), crm.CodeTampered, msg,
			conflictSide(nil, c.Value, rl.stamp), conflictSide(nil, old.Value, old.Stamp))
		rl.raiseOutcome(crm.Merged, crm.CodeTampered, msg)
	}
}

// auditLogSize returns the number of entries in a tree head of the form SIZE:ROOT, or 0 if it is
// malformed.
func auditLogSize(v crm.Value) int64 {
	size, _, _ := strings.Cut(v.Str(), ":")
	n, err := strconv.ParseInt(size, 10, 64)
	if err != nil {
		return 0
	}
	return n
}
