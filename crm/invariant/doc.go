// Package invariant states the rules that span sales documents, such as "credit notes do not exceed their
// invoice", and keeps issued documents from changing.
//
// Each invariant is a pure function from an order, invoice or credit note to the ways in which it and its
// related records break the rule. [Check] compares the results before and after a mutation, and reports
// only what the mutation makes worse, so repairs and unrelated edits always pass. [Violations] evaluates
// the same functions on a stored state.
//
// Entities and fields are identified by their names in package catalog. A rule does not apply if the
// schema lacks what it needs. See docs/internals/design/0019-invariants.md.
package invariant
