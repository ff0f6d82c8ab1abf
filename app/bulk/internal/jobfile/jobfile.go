// Package jobfile defines how an import or mass update is stored: the names of its files, their encryption, and the
// snapshots that copy them between masters.
package jobfile

import (
	"path/filepath"
	"strconv"
)

// The files of a job.
const (
	State            = "job.json"
	EditLog          = "edits"
	FailedRows       = "failed.csv"
	TentativeResults = "pending"
	Fixes            = "fixes"
	MassPlan         = "plan"
)

// Path returns the path of a job's file under dir, or of the job's directory if name is empty.
func Path(dir string, job int, name string) string {
	return filepath.Join(dir, strconv.Itoa(job), name)
}
