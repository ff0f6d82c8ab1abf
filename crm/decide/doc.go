// Package decide evaluates mutations for the state machine: [Decide] takes a view of the records and a
// mutation, and returns the outcome and the records to write. It merges concurrent edits field by field,
// and enforces the invariants that must hold for every writer.
//
// A replica calls it to show a tentative result, and the masters call it to commit. They agree because it
// is pure: it imports only package crm and the standard library, and uses no clock, randomness or map
// order. Derived fields and business rules plug in through [Business], and duplicate detection through
// [Matcher].
package decide
