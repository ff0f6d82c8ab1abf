package store

import (
	"syscall"

	bolt "go.etcd.io/bbolt"
)

// releaseMappedPages frees the resident memory of the pages touched while opening. bbolt reads the whole
// file to find its free pages, and mapped pages then count as resident until the system needs the memory.
// Later reads come from the page cache. The call is advisory, so errors are ignored.
func releaseMappedPages(db *bolt.DB, size int64) {
	info := db.Info()
	if info == nil || size <= 0 {
		return
	}
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, info.Data, uintptr(size), syscall.MADV_DONTNEED)
}
