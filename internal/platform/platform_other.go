//go:build !linux && !darwin

package platform

import (
	"errors"
	"io/fs"
	"os"
)

// RunsNodes is true if a node can store its data safely on this operating system.
const RunsNodes = false

// TryLock is not supported on this operating system.
func TryLock(*os.File) error { return errors.ErrUnsupported }

// Owner returns -1 for both IDs, as os.Geteuid does on Windows.
func Owner(fs.FileInfo) (uid, gid int) { return -1, -1 }

// DiskSpace is not supported on this operating system.
func DiskSpace(string) (free, total int64, err error) { return 0, 0, errors.ErrUnsupported }

// FreeBytes is not supported on this operating system.
func FreeBytes(string) (int64, error) { return 0, errors.ErrUnsupported }

// SameFileSystem returns false.
func SameFileSystem(_, _ string) bool { return false }

// BecomeOwner does nothing.
func BecomeOwner(string) error { return nil }

func checkWritable(string) error { return errors.ErrUnsupported }
