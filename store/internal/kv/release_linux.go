package kv

import (
	"syscall"

	bolt "go.etcd.io/bbolt"
)

// releaseMappedPages frees the resident memory of the first size bytes of the file's mapping. The caller must
// prevent a remap, for example by holding a transaction. The pages that a scan touches, such as bbolt's search
// for free pages when it opens a file, count as resident until the system needs the memory. Later reads come
// from the page cache. The call is advisory, so errors are ignored.
func releaseMappedPages(db *bolt.DB, size int64) {
	info := db.Info()
	if info == nil || size <= 0 {
		return
	}
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, info.Data, uintptr(size), syscall.MADV_DONTNEED)
}
