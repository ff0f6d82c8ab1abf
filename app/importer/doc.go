// Package importer brings records out of files and into them.
//
// A file is a table: rows below a header, whether it is CSV, a spreadsheet, or vCards
// and calendars, of which package vobject makes rows. A [Spec] says in words what
// becomes of the columns. [Survey] reads the file once, finds out what the Spec leaves
// open, and refuses what cannot be read. [Plan.Run] then goes through the rows in
// waves: it reads what the node holds, decides what each row comes to, and commits
// that as few Mutations, while the rows of the next wave are read.
//
// Every record that is made has an id that follows from its key, or from file and
// line, so that a row which is imported again makes nothing twice.
//
// At a branch the results are [Tentative] until the masters have decided the Mutations. The rows
// that they do not confirm are imported again in a second pass, a [Retry].
package importer
