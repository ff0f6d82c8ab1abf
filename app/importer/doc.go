// Package importer imports records from files and exports them to files.
//
// Every file is read as a table of rows below a header, whether it is CSV, a spreadsheet, or a vCard or
// calendar file, which package vobject converts to rows. An [api.ImportSpec] maps the columns to fields.
// [Analyze] reads the file once, detects the settings that the spec omits, and rejects unreadable files.
// [Plan.Run] then processes the rows in batches: it looks up existing records, determines each row's
// outcome, and commits the changes in a few mutations while the next batch is being read.
//
// Rows are imported in file order, except that a row follows the rows that it links to.
//
// For another system's export, package preset computes the values of each row. [PlanArchive] first surveys all its files
// for the users, stages and fields that the rows need.
//
// A cell is stored only if it has one meaning. The analysis narrows down each column's date order, decimal
// separator and unit of percentages, and a cell that stays ambiguous fails its row.
//
// The id of a new record is derived from its key, or from the file and line, so importing a row again
// never creates a duplicate.
//
// At a branch the results are [Tentative] until the masters have decided the mutations. The rows that they
// do not confirm are imported again in a second pass, a [Retry].
package importer
