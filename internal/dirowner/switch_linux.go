package dirowner

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// Do calls fn while the whole process has the rights of the owner of dir.
func Do(dir string, fn func() error) error {
	uid, gid, ok := otherOwner(dir)
	if !ok {
		return fn()
	}
	ownGID := os.Getegid()
	ownGroups, err := os.Getgroups()
	if err != nil {
		return err
	}
	if err = errors.Join(syscall.Setgroups(groupsOf(uid)), syscall.Setegid(gid), syscall.Seteuid(uid)); err == nil {
		err = fn()
	}
	if undoErr := errors.Join(syscall.Seteuid(0), syscall.Setegid(ownGID), syscall.Setgroups(ownGroups)); undoErr != nil {
		return errors.Join(err, undoErr)
	}
	return err
}

// Listen opens a TCP port, with the rights of root during [Do]. No other goroutine may use files meanwhile.
func Listen(addr string) (net.Listener, error) {
	if owner := os.Geteuid(); owner != 0 && os.Getuid() == 0 {
		if err := syscall.Seteuid(0); err != nil {
			return nil, err
		}
		defer func() {
			if err := syscall.Seteuid(owner); err != nil {
				panic(err) // the caller must not continue as root
			}
		}()
	}
	return net.Listen("tcp", addr)
}

// Exec permanently becomes the owner of dir and calls exec, which must replace the process. Of the rights of root, the
// new program has only that to open ports below 1024. Exec returns nil if no change of user is needed.
func Exec(dir string, exec func() error) error {
	uid, gid, ok := otherOwner(dir)
	if !ok {
		return nil
	}
	runtime.LockOSThread() // capabilities belong to a thread, and the new program gets those of this one
	err := errors.Join(unix.Prctl(unix.PR_SET_KEEPCAPS, 1, 0, 0, 0),
		syscall.Setgroups(groupsOf(uid)), syscall.Setgid(gid), syscall.Setuid(uid))
	if err == nil {
		// In a container, root may lack the capability. Opening a port then reports that, if it matters.
		const bind = 1 << unix.CAP_NET_BIND_SERVICE
		sets := [2]unix.CapUserData{{Permitted: bind, Inheritable: bind}}
		_ = unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
		_ = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_RAISE, unix.CAP_NET_BIND_SERVICE, 0, 0)
		err = exec()
	}
	return fmt.Errorf("cannot run as user %d, who owns the directory: %w", uid, err)
}

// groupsOf returns the groups of a user, such as that of the TPM. A user without an account has none.
func groupsOf(uid int) (groups []int) {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return nil
	}
	ids, _ := account.GroupIds()
	for _, id := range ids {
		if gid, err := strconv.Atoi(id); err == nil {
			groups = append(groups, gid)
		}
	}
	return groups
}
