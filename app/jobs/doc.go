// Package jobs is the asynchronous service of a node: what takes longer than a person
// waits in front of a screen. Today that is an import, a mass update, or the undo of either.
//
// A job is a directory below the node's: job.json says how far it is, file is what was
// uploaded, edits tells what each record had before, failed.csv has the rows that failed,
// and pending has the results that the masters have yet to confirm. A mass update has only
// job.json and plan, its records with their statuses.
// job.json is replaced whole and speaks only of what the other files hold durably, so a
// job goes on after a crash at any moment, and does nothing twice. One job runs at a time.
package jobs
