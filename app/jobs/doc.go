// Package jobs runs a node's background jobs: imports, mass updates, and the undo of either.
//
// Each job has a subdirectory of Config.Dir. "job.json" holds its progress, "file" is the upload, "edits"
// logs each record's previous values, "failed.csv" has the failed rows, and "pending" has the results that
// the masters have yet to confirm. A mass update has only "job.json" and "plan", which lists its records
// and their statuses.
//
// job.json is replaced atomically and refers only to data that is durable in the other files, so a job can
// resume after a crash at any point without repeating an edit. One job runs at a time.
package jobs
