// Package mass applies one change to many records, and reverts it.
//
// [Select] turns a request into a [Plan]: the records to change, each with the version that the user
// saw. [Plan.Run] edits them in batches and notes each record's status in the Plan, so that it can
// be called again after an interruption. Package jobs stores the Plan and schedules the runs.
//
// A mass update is also a replicated record, mass_update. Each of its edits creates a
// mass_update_part that lists the records of that edit. The parts let any node undo the update,
// and tell a run after a crash which records are done.
package mass
