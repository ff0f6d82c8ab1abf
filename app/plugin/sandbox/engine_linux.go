package sandbox

import "golang.org/x/sys/unix"

// allowsExecutableMemory reports false under systemd's MemoryDenyWriteExecute.
func allowsExecutableMemory() bool {
	page, err := unix.Mmap(-1, 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return false
	}
	defer func() { _ = unix.Munmap(page) }()
	return unix.Mprotect(page, unix.PROT_READ|unix.PROT_EXEC) == nil
}
