package dirowner

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// An identity is the user and the groups of a thread.
type identity struct {
	uid, gid int
	groups   []int
}

// setForProcess also sets the real IDs, with which a child process could become root again. Only the saved user ID
// stays 0, and a new program does not inherit that.
func setForProcess(id identity) error {
	return errors.Join(syscall.Setresuid(0, 0, 0),
		syscall.Setgroups(id.groups), syscall.Setresgid(id.gid, id.gid, id.gid), syscall.Setresuid(id.uid, id.uid, 0))
}

// setForThread is setForProcess for the calling thread. The functions of package syscall would change all threads.
func setForThread(id identity) error {
	set := func(call uintptr, to, saved int) error {
		if _, _, errno := unix.RawSyscall(call, uintptr(to), uintptr(to), uintptr(saved)); errno != 0 {
			return errno
		}
		return nil
	}
	err := errors.Join(set(unix.SYS_SETRESUID, 0, 0),
		unix.Setgroups(id.groups), set(unix.SYS_SETRESGID, id.gid, id.gid), set(unix.SYS_SETRESUID, id.uid, 0))
	if err == nil && (os.Geteuid() != id.uid || os.Getegid() != id.gid) { // 32-bit systems truncate the IDs to 16 bits
		return unix.EOVERFLOW
	}
	return err
}

// run assumes the identity with set, calls fn, and returns to the previous identity.
func (id identity) run(set func(identity) error, fn func() error) error {
	groups, err := os.Getgroups()
	if err != nil {
		return err
	}
	previous := identity{os.Geteuid(), os.Getegid(), groups}
	if err := set(id); err != nil {
		return fmt.Errorf("cannot act as user %d: %w", id.uid, errors.Join(err, set(previous)))
	}
	defer func() {
		if err := set(previous); err != nil {
			panic(err) // the caller must not continue with other rights
		}
	}()
	return fn()
}

func (id identity) runOnThread(fn func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return id.run(setForThread, fn)
}

// Do calls fn while the whole process has the rights of the owner of dir.
func Do(dir string, fn func() error) error {
	uid, gid, ok := otherOwner(dir)
	if !ok {
		return fn()
	}
	return identity{uid, gid, groupsOf(uid)}.run(setForProcess, fn)
}

// Owner returns the rights of the owner of dir, for the files that its settings name.
func Owner(dir string) Rights {
	uid, gid, ok := otherOwner(dir)
	if !ok {
		return Unchanged
	}
	return identity{uid, gid, groupsOf(uid)}.runOnThread
}

// Admin is the [Rights] of the user who started the process, even during [Do], for the files on its command line.
func Admin(fn func() error) error {
	if _, effective, saved := unix.Getresuid(); effective == 0 || saved != 0 {
		return fn()
	}
	return identity{}.runOnThread(fn)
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
