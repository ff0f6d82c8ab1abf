// Package platform wraps the file system calls that differ between operating systems.
//
// Nodes run on Linux and macOS. The store and the Raft log sync directories and replace open files, which Windows
// does not allow, so a Windows binary is only a client.
package platform

import (
	"errors"
	"syscall"
)

// IsDiskFull reports whether err means that a disk is full or a disk quota is used up.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
