package secondcopy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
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

// A file is a file that this process appends to.
type file struct {
	path string
	size int64 // 0 until it is created
}

// append adds b durably. After an error, the file keeps its size if the disk allows that.
func (f *file) append(b []byte) error {
	flags := os.O_WRONLY
	if f.size == 0 {
		flags |= os.O_CREATE | os.O_TRUNC
	} else if err := f.check(); err != nil {
		return err
	}
	out, err := os.OpenFile(f.path, flags, 0o644) // it is encrypted, and a user of another computer must read it
	if err != nil {
		return err
	}
	if _, err = out.WriteAt(b, f.size); err == nil {
		err = out.Sync()
	}
	if err != nil {
		return cmp.Or(err, out.Truncate(f.size), out.Close())
	}
	f.size += int64(len(b))
	return out.Close()
}

func (f *file) check() error {
	info, err := os.Stat(f.path)
	if err == nil && info.Size() != f.size {
		return errReplaced
	}
	return err
}

// complete gives a partial file its final name.
func (f *file) complete() error {
	path := f.path[:len(f.path)-len(partialSuffix)] + completeSuffix
	if err := os.Rename(f.path, path); err != nil {
		return err
	}
	f.path = path
	return syncDir(filepath.Dir(path))
}

func syncDir(dir string) error {
	err := atomicfile.SyncDir(dir)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) { // some network file systems
		return nil
	}
	return err
}

// makeDir never creates the parent, which may be on a disk that is not mounted.
func makeDir(dir string) error {
	if err := os.Mkdir(dir, 0o755); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return syncDir(filepath.Dir(dir))
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// list returns the sorted names in dir that match a pattern. Unlike filepath.Glob, it reports read errors.
func list(dir, pattern string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if ok, _ := filepath.Match(pattern, entry.Name()); ok {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// checkSpace fails if writing n bytes would use the reserve.
func checkSpace(dir string, n int64) error {
	if free, total, err := platform.DiskSpace(dir); err == nil && total > 0 && free-n < min(total/10, reserve) {
		return syscall.ENOSPC
	}
	return nil
}
