package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
)

// SaveBackup creates a backup file at path from the output of write. It writes a temporary file, syncs and
// verifies it, and only then renames it, so a file at path is always a complete backup. It does not
// overwrite an existing file.
func SaveBackup(ctx context.Context, path string, write func(io.Writer) error) (b master.BackupInfo, err error) {
	const op = "save snapshot"
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return b, &crm.Error{Code: crm.CodeExists, Op: op, Item: path, Err: err,
			Message: "the file already exists and will not be overwritten; choose another name"}
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".backup-*")
	if err != nil {
		return b, datadir.Errorf(op, path, "cannot create the file: %v", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, datadir.RemoveIfExists(f.Name()))
		}
	}()
	if err := write(f); err != nil {
		return b, errors.Join(datadir.WrapDiskFull(op, path, err), f.Close())
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return b, datadir.WrapDiskFull(op, path, err)
	}
	if b, err = recovery.VerifySnapshot(ctx, f.Name()); err != nil {
		return b, fmt.Errorf("%s: the written file failed verification: %w", op, err)
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return b, datadir.Errorf(op, path, "%v", err)
	}
	return b, atomicfile.SyncDir(filepath.Dir(path))
}
