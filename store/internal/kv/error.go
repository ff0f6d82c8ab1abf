package kv

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	berrors "go.etcd.io/bbolt/errors"

	"github.com/tradepost-crm/tradepost/crm"
)

// WrapError wraps a bbolt or file system error with a message for the operator. It returns nil or a
// *crm.Error unchanged.
func (f *File) WrapError(op string, err error) error {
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
	case errors.Is(err, berrors.ErrTimeout):
		e.Code, e.Message = crm.CodeLocked, "another process has the file open; stop it first"
	case errors.Is(err, berrors.ErrDatabaseNotOpen):
		e.Code, e.Message = crm.CodeUnavailable, "the file is closed"
	case errors.Is(err, berrors.ErrTxNotWritable), errors.Is(err, berrors.ErrDatabaseReadOnly):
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
		errors.Is(err, berrors.ErrMaxSizeReached)
}

// CorruptError returns the error for invalid stored data.
func (f *File) CorruptError(what string, err error) error {
	return &crm.Error{Code: crm.CodeCorrupt, Op: "read " + what, Item: f.path, Message: "the file is corrupt; " + f.format.Remedy, Err: err}
}
