package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// codeBreakGlass is the code of the alert that asks for a review of break-glass access.
const codeBreakGlass crm.Code = "break_glass"

// alertBreakGlass raises an alert for each break-glass grant that takes effect, so that its use is
// reviewed.
func (d *decider) alertBreakGlass() {
	for i, ref := range d.writeOrder {
		r := d.working[ref]
		if r.Entity != crm.EntityBreakGlass || !crm.BreakGlassGranted(r) || crm.BreakGlassGranted(d.originals[i]) {
			continue
		}
		text := func(f crm.FieldID) string { return r.Value(f).Str() }
		approval := "approved by " + text(crm.BreakGlassApprovedBy)
		if r.Value(crm.BreakGlassOffline).Bool() {
			approval = "without approval, because the branch was offline"
		}
		item := d.newReview(crm.KindAlert, i, r)
		d.setField(item, crm.ReviewEntity, crm.TextValue("break_glass"))
		d.setField(item, crm.ReviewRecord, crm.TextValue(r.ID.String()))
		d.setField(item, crm.ReviewActor, crm.TextValue(text(crm.BreakGlassUser)))
		d.setField(item, crm.ReviewCode, crm.TextValue(string(codeBreakGlass)))
		d.setField(item, crm.ReviewMessage, crm.TextValue(fmt.Sprintf("%s has the role %s until %s, %s: %s. Review the activity afterward: tradepost audit query --actor %s",
			text(crm.BreakGlassUser), text(crm.BreakGlassRole), r.Value(crm.BreakGlassUntil).Time().Format("2006-01-02 15:04 UTC"), approval, text(crm.BreakGlassReason), text(crm.BreakGlassUser))))
	}
}

// isNodeAlert reports whether the op creates an alert or notice whose node field is the node that made the
// mutation.
func (d *decider) isNodeAlert(op *crm.Op) bool {
	if op.Kind != crm.OpCreate {
		return false
	}
	draft := op.Draft()
	kind := draft.Value(crm.ReviewKind).Str()
	return (kind == crm.KindAlert || kind == crm.KindNotice) && draft.Value(crm.ReviewNode).Equal(crm.IntegerValue(int64(d.m.Node)))
}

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
