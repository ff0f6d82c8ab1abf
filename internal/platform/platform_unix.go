//go:build linux || darwin

package platform

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// RunsNodes is true if a node can store its data safely on this operating system.
const RunsNodes = true

// TryLock takes an exclusive advisory lock on a file or directory until f is closed. It fails at once if the lock
// is held. bbolt takes the same lock on its files.
func TryLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

// Owner returns the user and group that own a file. info must come from package os.
func Owner(info fs.FileInfo) (uid, gid int) {
	s := info.Sys().(*syscall.Stat_t)
	return int(s.Uid), int(s.Gid)
}

// FreeBytes returns the space available to unprivileged users on the file system of dir.
func FreeBytes(dir string) (int64, error) {
	free, _, err := DiskSpace(dir)
	return free, err
}

// DiskSpace returns the result of [FreeBytes] and the size of the file system, in bytes.
func DiskSpace(dir string) (free, total int64, err error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, 0, err
	}
	return int64(s.Bavail) * int64(s.Bsize), int64(s.Blocks) * int64(s.Bsize), nil
}

// SameFileSystem reports whether two paths exist and are on the same file system.
func SameFileSystem(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}

// BecomeOwner permanently makes a process of root run as the owner of path. For other users it does nothing.
func BecomeOwner(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	uid, gid := Owner(info)
	if os.Geteuid() != 0 || uid == 0 {
		return nil
	}
	return errors.Join(syscall.Setgroups(nil), syscall.Setgid(gid), syscall.Setuid(uid))
}
