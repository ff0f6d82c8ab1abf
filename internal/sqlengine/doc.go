// Package sqlengine runs read-only queries, written in a subset of PostgreSQL's SQL, over tables in memory.
//
// [Parse] reads statements. [Compile] resolves the names and types of a query, and returns a [Plan] that lists
// the columns it needs. The caller copies them into the plan's scans, and [Plan.Run] computes the result.
//
// SQLite joins, groups and sorts, but never sees the client's text. It gets a statement generated from the
// syntax tree, in which every name is a number and every constant is a parameter. Arithmetic, casts, LIKE and
// the text and date functions are implemented here with PostgreSQL's rules, because SQLite's differ. Anything
// that is not implemented is an error. See docs/api/sql.md for the language.
package sqlengine
