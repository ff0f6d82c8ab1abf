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

// unsuitableFileSystems describes, by statfs(2) type, the file systems that do not keep files permanently
// or do not reliably support file locks and memory mapping.
var unsuitableFileSystems = map[int64]string{
	unix.TMPFS_MAGIC: "in memory, so all data is lost when the machine stops", unix.RAMFS_MAGIC: "in memory, so all data is lost when the machine stops",
	unix.NFS_SUPER_MAGIC: "on a network drive", 0xff534d42: "on a network drive", 0xfe534d42: "on a network drive", // the last two: CIFS and SMB2
	unix.OVERLAYFS_SUPER_MAGIC: "on a container's file system, which is deleted with the container",
}

func checkFileSystem(dir string) Finding {
	const check = "file system"
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Finding{check, Failure, err.Error(), "Specify a directory on this machine."}
	}
	if reason, ok := unsuitableFileSystems[int64(s.Type)]; ok {
		return Finding{check, Failure, dir + " is " + reason, "Put the data directory on a local disk. In a container, use a volume."}
	}
	kind := mountType(dir)
	if kind == "ext4" && usesFastCommit(dir) {
		const advice = "With this feature, kernels before 5.10.94 and 5.15.27 corrupt databases. " +
			"Upgrade the kernel, or unmount the file system and run tune2fs -O ^fast_commit."
		return Finding{check, Warning, "ext4 with fast_commit", advice}
	}
	if kind == "" {
		kind = fmt.Sprintf("type %#x", s.Type)
	}
	return goodFinding(check, "%s is on %s", dir, kind)
}

// usesFastCommit reports whether the ext4 file system that holds dir has made a fast commit since it was
// mounted. The feature cannot be detected directly: it is not a mount option but a superblock flag, which
// only root can read.
func usesFastCommit(dir string) bool {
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

// mountType returns the type of the file system that holds dir, according to /proc.
func mountType(dir string) (kind string) {
	text, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return ""
	}
	longest := -1
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line) // device, mount point, type, options
		if len(f) < 4 {
			continue
		}
		mountPoint := strings.TrimSuffix(f[1], "/") + "/"
		if strings.HasPrefix(dir+"/", mountPoint) && len(mountPoint) > longest {
			longest, kind = len(mountPoint), f[2]
		}
	}
	return kind
}

// checkClock asks the kernel whether the system clock is synchronized (adjtimex(2)).
func checkClock() Finding {
	const check = "clock"
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	if err != nil {
		return Finding{check, Warning, "cannot read the synchronization status: " + err.Error(), "Make sure that chrony or systemd-timesyncd is running."}
	}
	if state == unix.TIME_ERROR || t.Status&unix.STA_UNSYNC != 0 {
		const advice = "Start chrony or systemd-timesyncd. " +
			"Edit timestamps and certificate validation depend on this clock."
		return Finding{check, Warning, "not synchronized by NTP", advice}
	}
	return goodFinding(check, "synchronized to within %v", (time.Duration(t.Maxerror) * time.Microsecond).Round(time.Millisecond))
}

func checkOpenFileLimit() Finding {
	const check, want = "open files", 4096
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return Finding{check, Warning, err.Error(), "Allow 4096 open files or more."}
	}
	if l.Max < want {
		const advice = "Raise the limit to at least 4096 (LimitNOFILE= in the systemd unit). " +
			"Each connected browser and replica needs a file descriptor."
		return Finding{check, Warning, fmt.Sprintf("%d allowed", l.Max), advice}
	}
	return goodFinding(check, "%d allowed", l.Max)
}

func checkMemory() Finding {
	const check, gib = "memory", 1 << 30
	var i unix.Sysinfo_t
	if err := unix.Sysinfo(&i); err != nil {
		return Finding{check, Warning, err.Error(), "A node needs 1 GiB or more."}
	}
	totalBytes := float64(i.Totalram) * float64(i.Unit)
	if totalBytes < 0.9*gib {
		const advice = "A node needs 1 GiB or more, plus enough memory to cache its records for good performance."
		return Finding{check, Warning, fmt.Sprintf("%.1f GiB", totalBytes/gib), advice}
	}
	return goodFinding(check, "%.1f GiB", totalBytes/gib)
}

// pathMTU returns the path MTU of a connection in bytes, or 0 if it is unknown.
func pathMTU(conn net.Conn) int {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = wrapper.NetConn()
	}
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
