package store

import "github.com/tradepost-crm/tradepost/crm"

// RecordByKey returns the record that the value v of the unique field f leads to: the live record that has
// the value, or else the survivor of a merged record that had it, which may have been deleted since. It
// returns nil if there is no such record or the Reader hides it.
func (r *Reader) RecordByKey(e *crm.Entity, f *crm.Field, v crm.Value) (*crm.Record, error) {
	if v.IsNull() {
		return nil, nil
	}
	all := r.unrestricted()
	for rec, err := range all.Having(e, f, v) {
		return r.applyScope(rec, err)
	}
	return r.applyScope(crm.SurvivorByKey(all, e, f, v))
}

// Survivor is [crm.Survivor] for the Reader. Only the final survivor needs to be visible.
func (r *Reader) Survivor(e crm.EntityID, id crm.RecordID) (*crm.Record, error) {
	return r.applyScope(crm.Survivor(r.unrestricted().Record, e, id))
}
