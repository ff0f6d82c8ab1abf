package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/datadir"
)

func (n *Node) writeBackup(ctx context.Context, w io.Writer) error {
	_, err := n.master.Backup(ctx, w)
	return err
}

func (n *Node) announceBackup(ctx context.Context, trailer api.BackupInfo) error {
	return n.master.Announce(ctx, master.BackupInfo(trailer))
}

// SaveBackup makes a backup file at path of what write writes: under another name
// first, synced, checked whole, and only then renamed, so that what bears the
// name is a backup. A file that is there already is not replaced.
func SaveBackup(ctx context.Context, path string, write func(io.Writer) error) (b master.BackupInfo, err error) {
	const op = "save snapshot"
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return b, &crm.Error{Code: crm.CodeExists, Op: op, Item: path, Message: "the file exists, and a snapshot replaces none; give another name", Err: err}
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".backup-*")
	if err != nil {
		return b, datadir.Errorf(op, path, "no file can be made there: %v", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, datadir.Remove(f.Name()))
		}
	}()
	if err := write(f); err != nil {
		return b, errors.Join(datadir.NoRoom(op, path, err), f.Close())
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return b, datadir.NoRoom(op, path, err)
	}
	if b, err = master.VerifyBackup(ctx, f.Name()); err != nil {
		return b, fmt.Errorf("%s: what was written is not sound: %w", op, err)
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return b, datadir.Errorf(op, path, "%v", err)
	}
	return b, atomicfile.SyncDir(filepath.Dir(path))
}

// VerifyBackup reads a backup file whole; see [master.VerifyBackup].
func VerifyBackup(ctx context.Context, path string) (master.BackupInfo, error) {
	return master.VerifyBackup(ctx, path)
}
