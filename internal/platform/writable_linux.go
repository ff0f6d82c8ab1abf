package platform

import (
	"errors"

	"golang.org/x/sys/unix"
)

// checkWritable writes to an unnamed file, which also detects a used-up quota and a lack of inodes.
func checkWritable(dir string) error {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EISDIR) || errors.Is(err, unix.EINTR) {
		return unix.Access(dir, unix.W_OK)
	} else if err != nil {
		return err
	}
	_, err = unix.Write(fd, []byte{0})
	return errors.Join(err, unix.Close(fd))
}
