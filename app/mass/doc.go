// Package mass applies one change to many records, and reverts it or the changes that one user made in a period.
//
// [Select] turns a request into a [Plan]: the records to change, each with the version that the user saw.
// [Plan.Run] edits them in batches and stores each record's status in the Plan, so that it can be called
// again after an interruption. Package jobs stores the Plan and schedules the runs.
//
// A mass update is also stored as a replicated mass_update record. Each of its edits creates a
// mass_update_part record, called a part, that lists the records changed by that edit. The parts let any
// node undo the update, and let a run that resumes after a crash find the records that are already done.
package mass
