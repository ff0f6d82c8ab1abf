package decide

import "github.com/tradepost-crm/tradepost/crm"

// placeNodeAlert gives a node's alert or notice the root and territory of the record that it is about, so
// that a replica holds either both or neither.
func (d *decider) placeNodeAlert(item *crm.Record) error {
	e := d.Schema().Entity(item.Value(crm.ReviewEntity).Str())
	id, parseErr := crm.ParseRecordID(item.Value(crm.ReviewRecord).Str())
	if e == nil || parseErr != nil {
		return nil
	}
	r, err := d.record(e.ID, id)
	if r != nil && err == nil {
		d.place(item, r.Root, r.Territory)
		d.setField(item, crm.ReviewAccount, crm.LinkValue(r.Root))
	}
	return err
}
