package kv

import (
	"os"
	"syscall"
)

// syncData makes the contents and the size of a file durable, but not its modification time.
func syncData(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }
