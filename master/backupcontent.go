package master

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/tradepost-crm/tradepost/fleet/backupset"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
)

// BackupContent supplies the file content for [Master.Backup]. The zero value supplies none.
type BackupContent struct {
	List func(*store.Tx) ([]blob.ID, error)                    // the content that the backup's records need
	Open func(context.Context, blob.ID) (io.ReadCloser, error) // fs.ErrNotExist counts the file as missing
}

// fileHeaderSize is the size of the blob ID that precedes each file in a backup file.
var fileHeaderSize = int64(binary.Size(blob.ID{}))

// contentSize returns the number of bytes between the database and the trailer.
func (b BackupInfo) contentSize() int64 { return int64(b.Files)*fileHeaderSize + b.FileBytes }

func (c BackupContent) write(ctx context.Context, w io.Writer, files []blob.ID) (count backupset.FileCount, err error) {
	for _, id := range files {
		r, err := c.Open(ctx, id)
		if errors.Is(err, fs.ErrNotExist) {
			count.MissingFiles++
			continue
		}
		if err != nil {
			return count, err
		}
		if err = binary.Write(w, binary.BigEndian, id); err == nil {
			_, err = io.Copy(w, blob.Verified(id, r))
		}
		if err := errors.Join(err, r.Close()); err != nil {
			return count, err
		}
		count.Files, count.FileBytes = count.Files+1, count.FileBytes+id.Size
	}
	return count, nil
}

// BackupFiles reads the file content in a backup file.
type BackupFiles struct {
	file    *os.File
	offsets map[blob.ID]int64
}

// OpenBackupFiles finds the files in the backup file that b describes. If a header is corrupt, it finds those before it.
// The caller must call Close.
func OpenBackupFiles(path string, b BackupInfo) (*BackupFiles, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, readBackupError(path, err)
	}
	f := &BackupFiles{file, map[blob.ID]int64{}}
	for at, end := b.Size, b.Size+b.contentSize(); at+fileHeaderSize <= end; {
		var id blob.ID
		if err := binary.Read(io.NewSectionReader(file, at, fileHeaderSize), binary.BigEndian, &id); err != nil {
			return nil, errors.Join(readBackupError(path, err), file.Close())
		}
		if at += fileHeaderSize; id.Size < 0 || id.Size > end-at {
			break
		}
		f.offsets[id], at = at, at+id.Size
	}
	return f, nil
}

// Open returns a file's content without verifying it, or fs.ErrNotExist.
func (f *BackupFiles) Open(_ context.Context, id blob.ID) (io.ReadCloser, error) {
	offset, ok := f.offsets[id]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(io.NewSectionReader(f.file, offset, id.Size)), nil
}

// Close closes the backup file.
func (f *BackupFiles) Close() error { return f.file.Close() }
