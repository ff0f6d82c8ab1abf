package decide

import (
	"fmt"

	"github.com/tradepost-crm/tradepost/crm"
)

// codeEmergency is the code of the item that asks to look at what was done in an emergency.
const codeEmergency crm.Code = "emergency"

// tellEmergencies notes each emergency that begins to hold, so that somebody looks at what was done.
func (d *decider) tellEmergencies() {
	for i, id := range d.order {
		r := d.work[id]
		if r.Entity != crm.EntityEmergency || !crm.EmergencyGranted(r) || crm.EmergencyGranted(d.was[i]) {
			continue
		}
		text := func(f crm.FieldID) string { return r.Value(f).Str() }
		how := "approved by " + text(crm.EmergencyApproved)
		if r.Value(crm.EmergencyAlone).Bool() {
			how = "without approval, because the branch was cut off"
		}
		n := d.note(crm.KindAlert, i, r)
		d.tell(n, crm.AttentionEntity, crm.TextValue("emergency"))
		d.tell(n, crm.AttentionRecord, crm.TextValue(r.ID.String()))
		d.tell(n, crm.AttentionActor, crm.TextValue(text(crm.EmergencyUser)))
		d.tell(n, crm.AttentionCode, crm.TextValue(string(codeEmergency)))
		d.tell(n, crm.AttentionMessage, crm.TextValue(fmt.Sprintf("%s has the role %s until %s, %s: %s. Look afterwards at what was done: tradepost audit query --actor %s",
			text(crm.EmergencyUser), text(crm.EmergencyRole), r.Value(crm.EmergencyUntil).Time().Format("2006-01-02 15:04 UTC"), how, text(crm.EmergencyReason), text(crm.EmergencyUser))))
	}
}

// noticed reports whether the op is a node's word of something that it has noticed.
func (d *decider) noticed(op *crm.Op) bool {
	if op.Kind != crm.OpCreate {
		return false
	}
	draft := op.Draft()
	kind := draft.Value(crm.AttentionKind).Str()
	return (kind == crm.KindAlert || kind == crm.KindNotice) && draft.Value(crm.AttentionNode).Equal(crm.IntegerValue(int64(d.m.Node)))
}

// placeNoticed puts a node's word where the record is that it is about, so that who holds the one
// holds the other.
func (d *decider) placeNoticed(n *crm.Record) error {
	e := d.Schema().Entity(n.Value(crm.AttentionEntity).Str())
	id, wrong := crm.ParseRecordID(n.Value(crm.AttentionRecord).Str())
	if e == nil || wrong != nil {
		return nil
	}
	r, err := d.record(e.ID, id)
	if r != nil && err == nil {
		d.place(n, r.Root, r.Territory)
		d.tell(n, crm.AttentionAccount, crm.LinkValue(r.Root))
	}
	return err
}
