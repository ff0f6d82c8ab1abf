package preflight

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Where a database file is lost, or its locks and its memory map do not hold (statfs(2)).
var unfit = map[int64]string{
	unix.TMPFS_MAGIC: "memory, so that all is lost when the machine stops", unix.RAMFS_MAGIC: "memory, so that all is lost when the machine stops",
	unix.NFS_SUPER_MAGIC: "a network drive", 0xff534d42: "a network drive", 0xfe534d42: "a network drive", // the last two: CIFS and SMB2
	unix.OVERLAYFS_SUPER_MAGIC: "the inside of a container, which goes with it",
}

func fileSystem(dir string) Finding {
	const check = "file system"
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Finding{check, Failure, err.Error(), "Name a directory of this machine."}
	}
	if what, ok := unfit[int64(s.Type)]; ok {
		return Finding{check, Failure, dir + " is " + what, "Give the node a directory on a disk of its own machine: a volume, if it is in a container."}
	}
	kind := mount(dir)
	if kind == "ext4" && fastCommits(dir) {
		return Finding{check, Warning, "ext4 with fast_commit", "Kernels before 5.10.94 and 5.15.27 damage databases with it: see to the kernel, or unmount it and run tune2fs -O ^fast_commit."}
	}
	if kind == "" {
		kind = fmt.Sprintf("type %#x", s.Type)
	}
	return good(check, "%s is on %s", dir, kind)
}

// fastCommits reports whether the ext4 that holds dir has made one since it was mounted. The feature is no option of
// the mount but a bit of the superblock, which only root can read.
func fastCommits(dir string) bool {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil {
		return false
	}
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(uint64(s.Dev)), unix.Minor(uint64(s.Dev))))
	if err != nil {
		return false
	}
	info, err := os.ReadFile(filepath.Join("/proc/fs/ext4", filepath.Base(device), "fc_info"))
	return err == nil && !strings.Contains(string(info), "\n0 commits\n")
}

// mount returns the type of the file system that holds dir, as /proc tells.
func mount(dir string) (kind string) {
	text, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return ""
	}
	longest := -1
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line) // device, directory, type, options
		if len(f) < 4 {
			continue
		}
		at := strings.TrimSuffix(f[1], "/") + "/"
		if strings.HasPrefix(dir+"/", at) && len(at) > longest {
			longest, kind = len(at), f[2]
		}
	}
	return kind
}

func space(dir string) Finding {
	const check, gib = "disk space", 1 << 30
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Finding{check, Failure, err.Error(), "Name a directory of this machine."}
	}
	left, share := float64(s.Bavail)*float64(s.Bsize), float64(s.Bavail)/float64(max(1, s.Blocks))
	found := fmt.Sprintf("%.1f GiB free, %.0f %%", left/gib, 100*share)
	switch {
	case left < gib:
		return Finding{check, Failure, found, "A node that has no room takes no edits. Make room, or give it a larger disk."}
	case share < 0.1:
		return Finding{check, Warning, found, "Make room before the disk is full: the node takes no edits then."}
	}
	return good(check, "%s", found)
}

// clock asks the kernel whether something keeps its time right (adjtimex(2)).
func clock() Finding {
	const check = "clock"
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	if err != nil {
		return Finding{check, Warning, "the kernel does not say whether it is right: " + err.Error(), "See to it that chrony or systemd-timesyncd runs."}
	}
	if state == unix.TIME_ERROR || t.Status&unix.STA_UNSYNC != 0 {
		return Finding{check, Warning, "nothing keeps it right", "Start chrony or systemd-timesyncd. Times of edits come from this clock, and certificates are judged by it."}
	}
	return good(check, "kept right, within %v", (time.Duration(t.Maxerror) * time.Microsecond).Round(time.Millisecond))
}

func openFiles() Finding {
	const check, want = "open files", 4096
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return Finding{check, Warning, err.Error(), "Allow 4096 open files or more."}
	}
	if l.Max < want {
		return Finding{check, Warning, fmt.Sprintf("%d allowed", l.Max), "Allow 4096 or more, LimitNOFILE= in the unit: each browser and branch needs one."}
	}
	return good(check, "%d allowed", l.Max)
}

func memory() Finding {
	const check, gib = "memory", 1 << 30
	var i unix.Sysinfo_t
	if err := unix.Sysinfo(&i); err != nil {
		return Finding{check, Warning, err.Error(), "A node needs 1 GiB or more."}
	}
	all := float64(i.Totalram) * float64(i.Unit)
	if all < 0.9*gib {
		return Finding{check, Warning, fmt.Sprintf("%.1f GiB", all/gib), "A node needs 1 GiB or more, and what its records take to be fast."}
	}
	return good(check, "%.1f GiB", all/gib)
}

// pathMTU is the largest packet on the way of a connection, in bytes; 0: not known.
func pathMTU(conn net.Conn) int {
	c, ok := conn.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return 0
	}
	mtu := 0
	if raw.Control(func(fd uintptr) {
		if v, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MTU); err == nil {
			mtu = v
		}
	}) != nil {
		return 0
	}
	return mtu
}
