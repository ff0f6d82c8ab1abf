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

// orLeave returns what do does, or leaves it behind when ctx ends. A share whose server is gone holds a system
// call until it is back, and with it a master that is to stop or restart.
func orLeave(ctx context.Context, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (d directory) put(ctx context.Context, name string, r io.Reader, _ int64) error {
	return orLeave(ctx, func() error { return d.write(name, r) })
}

func (d directory) write(name string, r io.Reader) error {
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

func (d directory) get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, w := io.Pipe()
	go func() { w.CloseWithError(orLeave(ctx, func() error { return d.read(name, w) })) }()
	return r, nil
}

func (d directory) read(name string, w io.Writer) error {
	f, err := os.Open(filepath.Join(string(d), name))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

func (d directory) list(ctx context.Context) (names []string, err error) {
	var entries []fs.DirEntry
	if err := orLeave(ctx, func() (err error) { entries, err = os.ReadDir(string(d)); return err }); err != nil {
		return nil, err
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

func (d directory) remove(ctx context.Context, name string) error {
	if err := orLeave(ctx, func() error { return os.Remove(filepath.Join(string(d), name)) }); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
