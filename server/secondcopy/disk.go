package secondcopy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/tradepost-crm/tradepost/internal/platform"
)

// This file uses only what FAT and SMB support: no links, modes, locks or times, and no rename of an open file or over
// another file. No file stays open, so the disk can be unmounted at any time.

// Suffixes of file names.
const (
	completeSuffix = ".tpc"
	partialSuffix  = ".tmp"
)

// reserve is the number of bytes that attachments and rewrites leave free for new edits.
const reserve = 4 << 20

// errReplaced means that a file is not as this process left it, as after a change of disks.
var errReplaced = fmt.Errorf("the disk was replaced: %w", fs.ErrNotExist)

// A location is a name within the target. Its methods follow no symbolic link out of the target, because whoever can
// write to the disk could otherwise make the node overwrite its own data.
type location struct{ target, name string }

func (l location) join(name string) location { return location{l.target, filepath.Join(l.name, name)} }

func (l location) inRoot(fn func(*os.Root) error) error {
	root, err := os.OpenRoot(l.target)
	if err != nil {
		return err
	}
	defer root.Close()
	return fn(root)
}

// use opens the file for the duration of fn.
func (l location) use(flags int, fn func(*os.File) error) error {
	return l.inRoot(func(root *os.Root) error {
		f, err := root.OpenFile(l.name, flags, 0o644) // it is encrypted, and a user of another computer must read it
		if err != nil {
			return err
		}
		return cmp.Or(fn(f), f.Close())
	})
}

func (l location) stat() (info fs.FileInfo, err error) {
	err = l.inRoot(func(root *os.Root) error { info, err = root.Stat(l.name); return err })
	return info, err
}

func (l location) rename(name string) error {
	return l.inRoot(func(root *os.Root) error { return root.Rename(l.name, name) })
}

func (l location) remove() error {
	if err := l.inRoot(func(root *os.Root) error { return root.Remove(l.name) }); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (l location) syncDir() error {
	err := l.use(os.O_RDONLY, (*os.File).Sync)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) { // some network file systems
		return nil
	}
	return err
}

// makeDir never creates the parent, which may be on a disk that is not mounted.
func (l location) makeDir() error {
	if err := l.inRoot(func(root *os.Root) error { return root.Mkdir(l.name, 0o755) }); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return l.join("..").syncDir()
}

// list returns the sorted names in a directory that match a pattern. Unlike filepath.Glob, it reports read errors.
func (l location) list(pattern string) (names []string, err error) {
	err = l.use(os.O_RDONLY, func(dir *os.File) error { names, err = dir.Readdirnames(0); return err })
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { ok, _ := filepath.Match(pattern, name); return !ok }), err
}

// A file is a file that this process appends to.
type file struct {
	path location
	size int64 // 0 until it is created
}

// append adds b durably. After an error, either the file has its previous size or check fails, so that b is never added
// twice. That includes an error from closing the file, which network file systems report.
func (f *file) append(b []byte) error {
	flags := os.O_WRONLY
	if f.size == 0 {
		flags |= os.O_CREATE | os.O_TRUNC
	} else if err := f.check(); err != nil {
		return err
	}
	err := f.path.use(flags, func(out *os.File) (err error) {
		if _, err = out.WriteAt(b, f.size); err == nil {
			err = out.Sync()
		}
		if err != nil {
			return cmp.Or(err, out.Truncate(f.size))
		}
		return nil
	})
	if err == nil {
		f.size += int64(len(b))
	}
	return err
}

func (f *file) check() error {
	info, err := f.path.stat()
	if err == nil && info.Size() != f.size {
		return errReplaced
	}
	return err
}

// complete gives a partial file its final name.
func (f *file) complete() error {
	name := strings.TrimSuffix(f.path.name, filepath.Ext(f.path.name)) + completeSuffix
	if err := f.path.rename(name); err != nil {
		return err
	}
	f.path.name = name
	return f.path.join("..").syncDir()
}

// checkSpace fails if writing n bytes would use the reserve.
func checkSpace(dir location, n int64) error {
	if free, total, err := platform.DiskSpace(dir.target); err == nil && total > 0 && free-n < min(total/10, reserve) {
		return syscall.ENOSPC
	}
	return nil
}
