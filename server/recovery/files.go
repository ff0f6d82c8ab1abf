package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/backup"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// NeededFiles returns the content that the records of a database need.
func NeededFiles(tx *store.Tx) (files []blob.ID, err error) {
	for id, err := range blobsync.Referenced(tx) {
		if err != nil {
			return nil, err
		}
		files = append(files, id)
	}
	return files, nil
}

// neededBy is [NeededFiles] for a database or snapshot file.
func neededBy(path string) (files []blob.ID, err error) {
	db, err := store.Open(path, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer db.Close() // read-only, so a close error loses nothing
	err = db.View(func(tx *store.Tx) (err error) {
		files, err = NeededFiles(tx)
		return err
	})
	return files, err
}

// VerifySnapshot reads a whole snapshot file: the database, with the errors of [master.VerifyBackup], and the content
// of every file, for which a mismatch has code corrupt.
func VerifySnapshot(ctx context.Context, path string) (master.BackupInfo, error) {
	b, err := master.VerifyBackup(ctx, path)
	if err != nil {
		return b, err
	}
	files, err := master.OpenBackupFiles(path, b)
	if err != nil {
		return b, err
	}
	defer files.Close()
	return b, verifyFiles(ctx, path, files.Open, b.MissingFiles)
}

// verifyFiles reads the content that a snapshot needs. knownMissing is the number of files that it was written without.
func verifyFiles(ctx context.Context, snapshot string, open backup.OpenFunc, knownMissing int) error {
	needed, err := neededBy(snapshot)
	if err != nil {
		return err
	}
	lost := -knownMissing
	for _, id := range needed {
		r, err := open(ctx, id)
		if err == nil {
			_, err = io.Copy(io.Discard, blob.Verified(id, r))
			r.Close()
		}
		if errors.Is(err, fs.ErrNotExist) {
			lost++
		} else if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	if lost > 0 {
		return &crm.Error{Code: crm.CodeCorrupt, Op: "verify file content",
			Message: fmt.Sprintf("files whose content is no longer in the backup: %d; use another copy, or create a new backup", lost)}
	}
	return nil
}

// restoreFiles copies the content that the staged database needs into the master's store. Erasures were repeated before,
// so erased content is never written. It only adds to the store, so the old database stays usable until the swap. A
// damaged file is reported in the result, and does not keep the others from being restored.
func restoreFiles(ctx context.Context, s config.Settings, id datadir.Identity, open backup.OpenFunc, result *datadir.Swap) (err error) {
	defer func() { err = errors.Join(err, datadir.ChownExisting(s.Dir, datadir.BlobsDir)) }()
	staging, bucket := s.Path(datadir.StagingDir), datadir.BucketOf(s, id)
	needed, err := neededBy(filepath.Join(staging, "master.db"))
	if err != nil {
		return err
	}
	to, err := datadir.OpenBlobs(s.Dir, bucket, config.AllNetworks)
	if err != nil {
		return err
	}
	for _, file := range needed {
		switch err := cmp.Or(restoreFile(ctx, to, file, open), ctx.Err()); {
		case err == nil:
			result.Files++
		case blob.IsMissingOrCorrupt(err):
			result.MissingFiles = append(result.MissingFiles, file.Owner)
		default:
			return err
		}
	}
	result.Bucket = &bucket
	return linkUnneeded(ctx, datadir.Blobs(s.Dir), datadir.Blobs(staging), needed)
}

func restoreFile(ctx context.Context, to blob.Store, id blob.ID, open backup.OpenFunc) error {
	if err := blob.Verify(ctx, to, id); !blob.IsMissingOrCorrupt(err) {
		return err
	}
	r, err := open(ctx, id)
	if err != nil {
		return err
	}
	defer r.Close()
	return to.Put(ctx, id, r)
}

// linkUnneeded keeps the content that only the replaced database needs, which the restored master will delete.
func linkUnneeded(ctx context.Context, from, to blob.Dir, needed []blob.ID) error {
	isNeeded := map[blob.ID]bool{}
	for _, id := range needed {
		isNeeded[id] = true
	}
	for info, err := range from.List(ctx) {
		if err == nil && !isNeeded[info.ID] {
			dir := filepath.Dir(to.Path(info.ID))
			err = cmp.Or(blob.MakeDir(dir), os.Link(from.Path(info.ID), to.Path(info.ID)), atomicfile.SyncDir(dir))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
