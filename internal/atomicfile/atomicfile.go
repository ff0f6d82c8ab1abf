// Package atomicfile writes files atomically: a crash leaves either the old or the new content, never a
// partial file.
package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Write replaces the file at path with data. When it returns nil, the content and the name are
// durable. The directory must exist. The mode is set as given, without the umask.
func Write(path string, data []byte, mode fs.FileMode) error {
	return write(path, data, mode, os.Rename)
}

// Create is like Write, but the path must not exist. If it does, the error is fs.ErrExist and the file is
// unchanged.
func Create(path string, data []byte, mode fs.FileMode) error {
	return write(path, data, mode, os.Link) // unlike a rename, a link never replaces a file
}

func write(path string, data []byte, mode fs.FileMode, install func(temp, path string) error) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer os.Remove(f.Name()) // already gone after a rename
	_, err = f.Write(data)
	if err := errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := install(f.Name(), path); err != nil {
		return err
	}
	return SyncDir(dir)
}

// SyncDir makes the directory entries of dir durable. It does nothing on Windows, which cannot sync a
// directory and journals metadata itself.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
