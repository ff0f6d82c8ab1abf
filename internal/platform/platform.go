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

// A Disk is the state of the file system that holds a directory.
type Disk struct {
	Free, Total int64 // bytes
	Err         error // why a file cannot be written in the directory
}

// ProbeDisk returns the state of the file system of dir. It leaves no file behind, and does not wait for an fsync.
func ProbeDisk(dir string) (d Disk) {
	if d.Free, d.Total, d.Err = DiskSpace(dir); d.Err == nil {
		d.Err = checkWritable(dir)
	}
	return d
}
