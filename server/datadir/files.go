package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

// Missing reports whether path is known not to exist. It is false after any other error.
func Missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// PathExists reports whether path is known to exist. It does not follow a symbolic link.
func PathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Chown gives what is under the name in s.Dir to whom the directory belongs: root
// may restore what another user runs.
func Chown(s config.Settings, name string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	dir, err := os.Stat(s.Dir)
	if err != nil {
		return err
	}
	owner := dir.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(s.Path(name), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// ChownExisting is belong for those of the files that exist.
func ChownExisting(dir string, names ...string) (err error) {
	for _, name := range names {
		if s := (config.Settings{Dir: dir}); PathExists(s.Path(name)) {
			err = errors.Join(err, Chown(s, name))
		}
	}
	return err
}

// Lock keeps others from opening the node, restoring or promoting it until
// release is called. The error is of code locked if one of them is at work.
func Lock(op, dir string) (release func(), err error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, Errorf(op, dir, "%v", err)
	}
	if err := syscall.Flock(int(d.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(&crm.Error{Code: crm.CodeLocked, Op: op, Item: dir, Message: "the node is being started, restored or promoted by another process; wait until that has ended", Err: err}, d.Close())
	}
	return func() { d.Close() }, nil
}

// NoRoom says it plainly if err is that the disk is full.
func NoRoom(op, path string, err error) error {
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return err
	}
	return &crm.Error{Code: crm.CodeDiskFull, Op: op, Item: path, Message: "there is no room for the file; nothing was kept of it, and nothing was announced", Err: err}
}

// Remove removes a file. A missing file is not an error.
func Remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
