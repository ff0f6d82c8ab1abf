package sales

import "github.com/tradepost-crm/tradepost/crm"

// fit divides what makes a long order of a quote. The order is a draft until its last line
// is there, so nobody ships half of it, and who was interrupted goes on by asking again.
// Other documents are not divided: what half an invoice has taken would be missing in the next.
func (m *making) fit(e Edit) (Edit, error) {
	size := crm.SizeOf(e.Ops...)
	switch {
	case size <= crm.OpsRoom && len(e.Ops) <= crm.MaxOps:
		return e, nil
	case m.link != "":
		return e, m.refuse(crm.CodeTooLarge, "%d lines are too many for one %s: name some of them, about %d at a time", len(m.pieces), m.Make, max(1, min(crm.OpsRoom*len(m.pieces)/size, crm.MaxOps-1)*9/10))
	}
	made, accepts := e.Ops[:len(e.Ops)-1], e.Ops[len(e.Ops)-1]
	header := inputs{}
	for _, in := range made[0].Cells {
		header[in.Field] = in.Value
	}
	status := m.to.Field("status").ID
	confirms := crm.Op{Kind: crm.OpPatch, Entity: m.to.ID, Record: m.id, Cells: []crm.Input{{Field: status, Value: header[status]}}}
	delete(header, status)
	made[0].Cells = header.sorted()

	e.Ops, size = nil, 0
	for _, op := range made {
		there, err := m.v.Record(op.Entity, op.Record)
		if err != nil {
			return e, err
		}
		if there != nil {
			continue
		}
		if size += crm.SizeOf(op); size > crm.OpsRoom || len(e.Ops) == crm.MaxOps {
			break
		}
		e.Ops = append(e.Ops, op)
	}
	if e.More = len(e.Ops) > 0; !e.More {
		if e.Ops = []crm.Op{accepts}; !confirms.Cells[0].Value.IsNull() {
			e.Ops = []crm.Op{confirms, accepts}
		}
	}
	return e, nil
}
