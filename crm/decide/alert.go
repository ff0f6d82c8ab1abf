package decide

import "github.com/tradepost-crm/tradepost/crm"

// placeNodeAlert gives a node's alert or notice the root and territory of the record that it is about, so
// that a replica holds either both or neither.
func (ws *workspace) placeNodeAlert(item *crm.Record) error {
	e := ws.Schema().Entity(item.Value(crm.ReviewEntity).Str())
	id, parseErr := crm.ParseRecordID(item.Value(crm.ReviewRecord).Str())
	if e == nil || parseErr != nil {
		return nil
	}
	r, err := ws.record(e.ID, id)
	if r != nil && err == nil {
		ws.place(item, r.Root, r.Territory)
		ws.setField(item, crm.ReviewAccount, crm.LinkValue(r.Root))
	}
	return err
}

// AlertAdmins adds an alert that only the masters hold. about may be nil. At a replica, it does nothing.
func (dr *Draft) AlertAdmins(code crm.Code, about *crm.Record, message string) {
	if dr.Optimistic() {
		return
	}
	item := dr.d.newReview(crm.KindAlert, 0, nil)
	item.Territory = crm.HeadOffice
	if about != nil {
		dr.d.setSubject(item, &crm.Op{Entity: about.Entity, Record: about.ID})
	}
	dr.d.completeReview(item, code, message, crm.Value{}, crm.Value{})
}

// notifyAuthor adds a notice for the author of the mutation, in the default territory of the author's node.
func notifyAuthor(d *decider, code crm.Code, about *crm.Record, message string) {
	item := d.newReview(crm.KindNotice, 0, nil)
	d.setSubject(item, &crm.Op{Entity: about.Entity, Record: about.ID})
	d.completeReview(item, code, message, crm.Value{}, crm.Value{})
}
