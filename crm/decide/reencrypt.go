package decide

import "github.com/tradepost-crm/tradepost/crm"

func (d *decider) isReencryption() bool {
	return d.m.Intent == crm.IntentReencrypt && d.byCluster()
}

// reencrypt replaces ciphertexts with the same plaintexts under new keys. Each value keeps its original
// stamp, so conflicts with concurrent edits resolve as before. A value that has changed in the meantime is
// left alone.
func (d *decider) reencrypt(e *crm.Entity, r *crm.Record, op *crm.Op) error {
	if r == nil || r.Deleted || r.Erased() {
		return nil
	}
	for _, c := range op.Cells {
		f, cur := e.FieldByID(c.Field), r.Cell(c.Field)
		if f == nil || f.Kind != crm.Encrypted || c.Value.Kind() != crm.Encrypted || op.Kind != crm.OpPatch {
			return reject(crm.CodeInvalid, e.Name, "only encrypted values can be re-encrypted")
		}
		if cur == nil || cur.Value.IsNull() || !d.authorSaw(cur.Stamp, op) {
			continue
		}
		stamp := cur.Stamp
		r = d.edit(r)
		r.SetCell(crm.Cell{Field: f.ID, Value: c.Value, Stamp: stamp})
		r.Entered = d.env.Rev // send the full record: the stamp does not show that the value changed
	}
	return nil
}
