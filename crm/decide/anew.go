package decide

import "github.com/tradepost-crm/tradepost/crm"

func (d *decider) sealsAnew() bool {
	return d.m.Intent == crm.IntentSealAnew && d.m.Actor == "cluster" && d.env.Admin
}

// sealAnew replaces values by the same texts under other keys. Each stays the edit of who has
// entered it, so that it meets edits made elsewhere as before; where there is another value by
// now, that stands.
func (d *decider) sealAnew(e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if r == nil || r.Deleted || r.Erased() {
		return nil
	}
	for _, c := range op.Cells {
		f, cur := e.FieldByID(c.Field), r.Cell(c.Field)
		if f == nil || f.Kind != crm.Sealed || c.Value.Kind() != crm.Sealed || op.Kind != crm.OpPatch {
			return reject(crm.CodeInvalid, e.Name, "only sealed values are sealed anew")
		}
		if cur == nil || cur.Value.IsNull() || !d.saw(cur.Stamp, op) {
			continue
		}
		was := cur.Stamp
		r = d.edit(r)
		r.SetCell(crm.Cell{Field: f.ID, Value: c.Value, Stamp: was})
		r.Entered = d.env.Rev // to be sent whole: the stamp does not tell that the value is another
	}
	return nil
}
