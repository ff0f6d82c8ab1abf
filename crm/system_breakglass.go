package crm

import "time"

// EntityBreakGlass is a temporary extra role for a user.
const EntityBreakGlass EntityID = 15

// Fields of a break-glass grant, which gives a user a temporary extra role. Package access reads them.
const (
	BreakGlassUser       FieldID = 16 // email address
	BreakGlassRole       FieldID = 17 // role name
	BreakGlassReason     FieldID = 18
	BreakGlassTicket     FieldID = 19
	BreakGlassApprovedBy FieldID = 20 // the approver; empty: awaiting approval, unless granted offline
	BreakGlassUntil      FieldID = 21 // when it expires
	BreakGlassOffline    FieldID = 22 // granted without approval because the branch was offline
	BreakGlassSite       FieldID = 23 // set by the decision if a branch made the grant, which is then valid only there
)

// MaxBreakGlass is the maximum duration of break-glass access.
const MaxBreakGlass = time.Hour

// CodeBreakGlass is the code of the alert that asks for a review of break-glass access.
const CodeBreakGlass Code = "break_glass"

// The kinds of review item that are not about an edit.
const (
	KindAlert  = "alert"  // visible to users who can read break-glass grants
	KindNotice = "notice" // visible to the user whose email address is in the item's actor field
)

func breakGlassEntity() *Entity {
	return &Entity{ID: EntityBreakGlass, Name: "break_glass", Label: "Break-glass grant", Plural: "Break-glass grants",
		Home: HomeShared, Scope: ScopeSite, System: true, Title: []string{"user", "role"},
		properties: SystemProperties{AffectsDecisions: true},
		Fields: []*Field{
			newField(BreakGlassUser, "user", "User", Text).with(required).with(ignoreCase).with(indexed).with(maxBytes(255)).with(immutable),
			newField(BreakGlassRole, "role", "Role", Text).with(required).with(maxBytes(64)).with(immutable),
			newField(BreakGlassReason, "reason", "Reason", Text).with(required).with(maxBytes(500)).with(immutable),
			newField(BreakGlassTicket, "ticket", "Ticket", Text).with(maxBytes(120)).with(immutable),
			newField(BreakGlassApprovedBy, "approved_by", "Approved by", Text).with(maxBytes(255)),
			newField(BreakGlassUntil, "until", "Expires", Instant).with(required),
			newField(BreakGlassOffline, "unapproved", "Granted without approval", Bool).with(immutable),
			newField(BreakGlassSite, "site", "Site", Text).with(func(f *Field) { f.ReadOnly = true })}}
}

func immutable(f *Field) { f.Immutable = true }

// BreakGlassGranted reports whether the request was approved, or was granted offline without approval.
func BreakGlassGranted(r *Record) bool {
	return r != nil && !r.Deleted && (!r.Value(BreakGlassApprovedBy).IsNull() || r.Value(BreakGlassOffline).Bool())
}

// BreakGlassActive reports whether the grant is in effect at the given time.
func BreakGlassActive(r *Record, now time.Time) bool {
	return BreakGlassGranted(r) && now.Before(r.Value(BreakGlassUntil).Time())
}
