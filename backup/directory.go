package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// A directory keeps objects as files. It is never made here: where a share is not mounted, backups
// must fail rather than go to the master's own disk.
type directory string

func (d directory) put(_ context.Context, name string, r io.Reader, _ int64) error {
	f, err := os.CreateTemp(string(d), name+".*.part")
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	// Nothing here is secret, and a drill that root has run must leave a record that the master can read.
	// A share that knows no modes refuses this, and needs none.
	_ = f.Chmod(0o644)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), filepath.Join(string(d), name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	dir, err := os.Open(string(d))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (d directory) get(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(d), name))
}

func (d directory) list(context.Context) (names []string, err error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (d directory) remove(_ context.Context, name string) error {
	if err := os.Remove(filepath.Join(string(d), name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
