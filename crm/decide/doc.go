// Package decide evaluates mutations for the state machine: [Decide] takes a view of the records and a
// mutation, and returns the outcome and the records to write. It merges concurrent edits field by field,
// and enforces the invariants that must hold for every writer.
//
// A replica calls it to show a tentative result, and the masters call it to commit. They agree because it
// is pure: it imports only crm, crm/field and the standard library, and uses no clock, randomness or map
// order. Derived fields and business rules plug in through [Business], and duplicate detection through
// [Matcher]. It names no feature: entities declare how it treats them; see [crm.SystemProperties].
//
// Start at decide.go, which lists the passes of a decision. op.go applies one op, conflict.go assigns one field, and
// rejection.go turns an error into an outcome. All passes share workspace.go (the changed records), known.go (what
// the author had seen) and review.go (the review items).
package decide
