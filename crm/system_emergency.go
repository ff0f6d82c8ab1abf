package crm

import "time"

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

// EmergencyGranted reports whether somebody has approved the emergency, or nobody could.
func EmergencyGranted(r *Record) bool {
	return r != nil && !r.Deleted && (!r.Value(EmergencyApproved).IsNull() || r.Value(EmergencyAlone).Bool())
}

// EmergencyHolds reports whether the user of an emergency has its role at that time.
func EmergencyHolds(r *Record, now time.Time) bool {
	return EmergencyGranted(r) && now.Before(r.Value(EmergencyUntil).Time())
}
