package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	bolterr "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/crm"
)

// remedy returns the recovery instructions for a corrupt file of this kind.
func (k fileKind) remedy() string {
	if k == journalFile {
		return "do not delete it: it holds edits that exist nowhere else; " +
			"run `tradepost node check` to see what is affected, then restore the directory from a backup, " +
			"or keep it, run `tradepost node remove` and rejoin from a new directory with a new token"
	}
	return "on a replica, stop the node and delete the file: it will be rebuilt from the masters; " +
		"on a master, remove the node by running `tradepost operator raft remove-peer` on another master, " +
		"then rejoin from a new directory; " +
		"restore a backup if this is the only master, or if the masters have lost quorum (docs/operations/backup.md)"
}

// wrapError wraps a bbolt or file system error with a message for the operator. It returns nil or a
// *crm.Error unchanged.
func (f *file) wrapError(op string, err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*crm.Error](err); ok {
		return err
	}
	e := &crm.Error{Code: crm.CodeInternal, Op: op, Item: f.path, Message: "the file cannot be used", Err: err}
	switch {
	case isDiskFull(err):
		e.Code, e.Message = crm.CodeDiskFull, fmt.Sprintf("the disk is full; free up space on the volume of %s; nothing was acknowledged", filepath.Dir(f.path))
	case errors.Is(err, errCheckpointUnsynced):
		e.Code, e.Message = crm.CodeUnavailable, "disk sync failed; nothing was changed; check the disk"
	case errors.Is(err, bolterr.ErrTimeout):
		e.Code, e.Message = crm.CodeLocked, "another process has the file open; stop it first"
	case errors.Is(err, bolterr.ErrDatabaseNotOpen):
		e.Code, e.Message = crm.CodeUnavailable, "the file is closed"
	case errors.Is(err, bolterr.ErrTxNotWritable), errors.Is(err, bolterr.ErrDatabaseReadOnly):
		e.Message = "cannot write in a read-only transaction"
	case errors.Is(err, os.ErrPermission):
		e.Code, e.Message = crm.CodeForbidden, "permission denied; run the node as the user that owns its directory"
	case errors.Is(err, os.ErrNotExist):
		e.Code, e.Message = crm.CodeNotFound, "the directory does not exist; create it"
	}
	return e
}

// isDiskFull reports whether err means that the file could not grow.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG) ||
		errors.Is(err, bolterr.ErrMaxSizeReached)
}

// corruptError returns the error for invalid stored data.
func (f *file) corruptError(what string, err error) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read " + what, Item: f.path, Message: "the file is corrupt; " + f.kind.remedy(), Err: err}
}

// ErrStagingCorrupt is wrapped by the error for an unreadable item stored by [Tx.Stage]. The rest of the
// file may be intact.
var ErrStagingCorrupt = errors.New("unreadable staged catch-up data")

// A CorruptRecordError is wrapped by the error for a corrupt live record or tombstone in the base. The
// rest of the file may be intact.
type CorruptRecordError struct {
	Record RecordKey
	Err    error // the cause
}

// corruptRecordError returns the error for a corrupt record in the base.
func (f *file) corruptRecordError(k RecordKey, err error) error {
	return f.corruptError(k.String(), &CorruptRecordError{k, err})
}

// Error returns the message of the cause.
func (e *CorruptRecordError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *CorruptRecordError) Unwrap() error { return e.Err }
