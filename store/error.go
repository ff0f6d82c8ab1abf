package store

import (
	"errors"

	"github.com/tradepost-crm/tradepost/crm"
)

var errWrongLength = errors.New("wrong length")

// remedy returns the recovery instructions for a corrupt file of this kind.
func (k fileKind) remedy() string {
	if k == journalFile {
		return "do not delete it: it holds edits that exist nowhere else; " +
			"run `tradepost node check` to see what is affected, " + crm.ReplaceNodeAdvice
	}
	return "on a replica, stop the node and delete the file: it will be rebuilt from the masters; " +
		"on a master, remove the node by running `tradepost node remove` on another master, " +
		"then rejoin from a new directory; " +
		"restore a backup if this is the only master, or if the masters have lost quorum (docs/operations/backup.md)"
}

// A CorruptRecordError is wrapped by the error for a corrupt live record or tombstone in the base. The
// rest of the file may be intact.
type CorruptRecordError struct {
	Record RecordKey
	Err    error // the cause
}

// corruptRecordError returns the error for a corrupt record in the base.
func (f *file) corruptRecordError(k RecordKey, err error) error {
	return f.kv.CorruptError(k.String(), &CorruptRecordError{k, err})
}

// Error returns the message of the cause.
func (e *CorruptRecordError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *CorruptRecordError) Unwrap() error { return e.Err }
