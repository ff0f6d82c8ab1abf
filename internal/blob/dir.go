package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// A Dir is a [Store] in the directory with this path, which the first write creates. A blob is the file XX/ID, where
// XX is the start of its hash. If the disk is full, the error of a write has code disk_full.
type Dir string

// Path returns the path of a blob's file, which may not exist.
func (d Dir) Path(id ID) string { return filepath.Join(string(d), id.Hash()[:2], id.String()) }

// Staging returns the subdirectory for incomplete blobs.
func (d Dir) Staging() Staging { return Staging(filepath.Join(string(d), "partial")) }

// Put implements [Store].
func (d Dir) Put(_ context.Context, id ID, content io.Reader) error {
	p, err := d.Staging().Temp()
	if err != nil {
		return err
	}
	if _, err = io.Copy(p, Verified(id, content)); err == nil {
		err = d.install(id, p)
	}
	return errors.Join(err, p.Discard())
}

// install closes p, which has been verified, and moves it into the store.
func (d Dir) install(id ID, p *Partial) error {
	path := d.Path(id)
	if err := p.Close(); err != nil {
		return err
	}
	err := MakeDir(filepath.Dir(path))
	if err == nil {
		err = os.Rename(p.file.Name(), path)
	}
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(path))
	}
	return WriteError(err)
}

// Open implements [Store].
func (d Dir) Open(_ context.Context, id ID) (Reader, error) {
	f, err := os.Open(d.Path(id))
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && info.Size() != id.Size {
		err = corruptError(id, fmt.Sprintf("the content has %d bytes instead of %d", info.Size(), id.Size))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Delete implements [Store].
func (d Dir) Delete(_ context.Context, id ID) error {
	if err := os.Remove(d.Path(id)); err != nil {
		return ignoreNotExist(err)
	}
	return atomicfile.SyncDir(filepath.Dir(d.Path(id)))
}

// List implements [Store]. It skips files that are not blobs.
func (d Dir) List(ctx context.Context) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		err := fs.WalkDir(os.DirFS(string(d)), ".", func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return ignoreNotExist(err)
			}
			id, err := ParseID(entry.Name())
			if err != nil || filepath.Join(string(d), path) != d.Path(id) {
				return ctx.Err()
			}
			info, err := entry.Info()
			if err == nil && !yield(Info{id, info.ModTime()}, nil) {
				return fs.SkipAll
			}
			return ignoreNotExist(err)
		})
		if err != nil {
			yield(Info{}, fmt.Errorf("list %s: %w", d, err))
		}
	}
}

// MakeDir creates a directory and its missing parents durably.
func MakeDir(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// WriteError gives the code disk_full to the error of a full disk. It returns other errors unchanged.
func WriteError(err error) error {
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) && !errors.Is(err, syscall.EFBIG) {
		return err
	}
	return &crm.Error{Code: crm.CodeDiskFull, Op: "store file content", Err: err,
		Message: "the disk is full; free up space on the volume of the data directory"}
}
