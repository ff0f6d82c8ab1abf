// Package invariant defines the rules that span sales documents, such as "credit notes do not exceed their
// invoice", and prevents changes to issued documents.
//
// Each invariant is a pure function that takes a subject (an account, order, invoice or credit note) and returns
// its breaches: the ways in which the subject and its related records break the rule. [Check] compares the
// breaches before and after a mutation, and reports only those that are new or worse, so repairs and unrelated
// edits always pass. [Violations] evaluates the same functions on stored records.
//
// Entities and fields are identified by their names in package catalog. A rule is skipped if the schema lacks its
// entities or fields. See docs/internals/design/0019-invariants.md.
package invariant
