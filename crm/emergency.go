package crm

import (
	"fmt"
	"time"
)

// Fields of an emergency: a user has a role besides his own for a while, read by package access.
const (
	EmergencyUser     FieldID = 16 // e-mail address
	EmergencyRole     FieldID = 17 // name
	EmergencyReason   FieldID = 18
	EmergencyTicket   FieldID = 19
	EmergencyApproved FieldID = 20 // who has approved it; empty: it waits, unless it is alone
	EmergencyUntil    FieldID = 21 // it ends by itself
	EmergencyAlone    FieldID = 22 // the branch was cut off, so nobody could approve it
)

// MaxEmergency is how long an emergency may last.
const MaxEmergency = time.Hour

// The kinds of attention records that tell of no edit.
const (
	KindAlert  = "alert"  // for who sees emergencies
	KindNotice = "notice" // for the user whose address it names as its actor
)

// codeEmergency is the code of the item that asks to look at what was done in an emergency.
const codeEmergency Code = "emergency"

func emergencyEntity() *Entity {
	return &Entity{ID: EntityEmergency, Name: "emergency", Label: "Emergency access", Plural: "Emergency accesses", Home: HomeShared, System: true, Title: []string{"user", "role"},
		Fields: []*Field{
			field(EmergencyUser, "user", "User", Text).with(required).with(indexed).with(longest(255)).with(immutable),
			field(EmergencyRole, "role", "Role", Text).with(required).with(longest(64)).with(immutable),
			field(EmergencyReason, "reason", "Reason", Text).with(required).with(longest(500)).with(immutable),
			field(EmergencyTicket, "ticket", "Ticket", Text).with(longest(120)).with(immutable),
			field(EmergencyApproved, "approved_by", "Approved by", Text).with(longest(255)),
			field(EmergencyUntil, "until", "Until", Instant).with(required),
			field(EmergencyAlone, "alone", "Without approval", Bool).with(immutable)}}
}

func immutable(f *Field) { f.Immut = true }

// holds reports whether somebody has approved the emergency, or nobody could.
func holds(r *Record) bool {
	return r != nil && !r.Deleted && (!r.Value(EmergencyApproved).IsNull() || r.Value(EmergencyAlone).Bool())
}

// EmergencyHolds reports whether the user of an emergency has its role at that time.
func EmergencyHolds(r *Record, now time.Time) bool {
	return holds(r) && now.Before(r.Value(EmergencyUntil).Time())
}

// tellEmergencies notes each emergency that begins to hold, so that somebody looks at what was done.
func (d *decider) tellEmergencies() {
	for i, id := range d.order {
		r := d.work[id]
		if r.Entity != EntityEmergency || !holds(r) || holds(d.was[i]) {
			continue
		}
		text := func(f FieldID) string { return r.Value(f).Str() }
		how := "approved by " + text(EmergencyApproved)
		if r.Value(EmergencyAlone).Bool() {
			how = "without approval, because the branch was cut off"
		}
		n := d.note(KindAlert, i, r)
		d.tell(n, AttentionEntity, TextValue("emergency"))
		d.tell(n, AttentionRecord, TextValue(r.ID.String()))
		d.tell(n, AttentionActor, TextValue(text(EmergencyUser)))
		d.tell(n, AttentionCode, TextValue(string(codeEmergency)))
		d.tell(n, AttentionMessage, TextValue(fmt.Sprintf("%s has the role %s until %s, %s: %s. Look afterwards at what was done: tradepost audit query --actor %s",
			text(EmergencyUser), text(EmergencyRole), r.Value(EmergencyUntil).Time().Format("2006-01-02 15:04 UTC"), how, text(EmergencyReason), text(EmergencyUser))))
	}
}

// noticed reports whether the op is a node's word of something that it has noticed.
func (d *decider) noticed(op *Op) bool {
	if op.Kind != OpCreate {
		return false
	}
	draft := op.Draft()
	kind := draft.Value(AttentionKind).Str()
	return (kind == KindAlert || kind == KindNotice) && draft.Value(AttentionNode).Equal(IntegerValue(int64(d.m.Node)))
}

// placeNoticed puts a node's word where the record is that it is about, so that who holds the one
// holds the other.
func (d *decider) placeNoticed(n *Record) error {
	e := d.Schema().Entity(n.Value(AttentionEntity).Str())
	id, wrong := ParseRecordID(n.Value(AttentionRecord).Str())
	if e == nil || wrong != nil {
		return nil
	}
	r, err := d.record(e.ID, id)
	if r != nil && err == nil {
		d.place(n, r.Root, r.Territory)
		d.tell(n, AttentionAccount, LinkValue(r.Root))
	}
	return err
}
