package sales

import (
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
)

// split limits the edit to one mutation when a large quote is converted to an order. The order remains a
// draft until its last line exists, so it cannot be shipped incomplete, and repeating the request resumes
// an interrupted conversion. Other documents are not split, because the quantities on an incomplete
// invoice would be missing from the next one.
func (c *converter) split(e Edit) (Edit, error) {
	size := crm.EncodedSize(e.Ops...)
	switch {
	case size <= crm.MaxOpsBytes && len(e.Ops) < crm.MaxOps: // leaves room for WinOpportunity
		return e, nil
	case c.sourceLineField != "":
		maxLines := min(crm.MaxOpsBytes*len(c.selections)/size, crm.MaxOps-1)
		return e, c.reject(crm.CodeTooLarge, "%d lines are too many for one %s: select about %d at a time",
			len(c.selections), c.Target, max(1, maxLines*9/10))
	}
	createOps, acceptOp := e.Ops[:len(e.Ops)-1], e.Ops[len(e.Ops)-1]
	header := inputs{}
	for _, in := range createOps[0].Cells {
		header[in.Field] = in.Value
	}
	status := c.target.Field(field.Status).ID
	confirmOp := crm.Op{Kind: crm.OpPatch, Entity: c.target.ID, Record: c.id, Cells: []crm.Input{{Field: status, Value: header[status]}}}
	delete(header, status)
	createOps[0].Cells = header.sorted()

	e.Ops, size = nil, 0
	for _, op := range createOps {
		existing, err := c.view.Record(op.Entity, op.Record)
		if err != nil {
			return e, err
		}
		if existing != nil {
			continue
		}
		if size += crm.EncodedSize(op); size > crm.MaxOpsBytes || len(e.Ops) == crm.MaxOps {
			break
		}
		e.Ops = append(e.Ops, op)
	}
	if e.More = len(e.Ops) > 0; !e.More {
		if e.Ops = []crm.Op{acceptOp}; !confirmOp.Cells[0].Value.IsNull() {
			e.Ops = []crm.Op{confirmOp, acceptOp}
		}
	}
	return e, nil
}
