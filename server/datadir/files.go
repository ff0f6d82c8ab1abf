package datadir

import (
	"errors"
	"io/fs"
	"os"
	"runtime"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/platform"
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

// ChownToDirOwner recursively changes the owner of the named path in s.Dir to the owner of s.Dir, so that
// root can restore a node that runs as another user. It does nothing unless the process runs as root.
func ChownToDirOwner(s config.Settings, name string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	dir, err := os.Stat(s.Dir)
	if err != nil {
		return err
	}
	uid, gid := platform.Owner(dir)
	if uid == 0 {
		return nil
	}
	root, err := os.OpenRoot(s.Dir) // the owner must not lead root out of the directory with a link
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), name, func(path string, _ fs.DirEntry, err error) error {
		if err == nil {
			err = root.Lchown(path, uid, gid)
		}
		if errors.Is(err, fs.ErrNotExist) { // a running node has deleted it
			return nil
		}
		return err
	})
}

// ChownExisting calls [ChownToDirOwner] for each of the named files that exists.
func ChownExisting(dir string, names ...string) (err error) {
	for _, name := range names {
		if s := (config.Settings{Dir: dir}); PathExists(s.Path(name)) {
			err = errors.Join(err, ChownToDirOwner(s, name))
		}
	}
	return err
}

// checkPlatform returns an error with code invalid if nodes cannot run on this operating system.
func checkPlatform(op string) error {
	if platform.RunsNodes {
		return nil
	}
	return Errorf(op, runtime.GOOS, "nodes do not run on this operating system; run the node on Linux, and connect to it with `tradepost context`")
}

// Lock prevents other processes from opening, restoring or promoting the node until release is called. The
// error has code locked if another process holds the lock.
func Lock(op, dir string) (release func(), err error) {
	if err := checkPlatform(op); err != nil {
		return nil, err
	}
	d, err := os.Open(dir)
	if err != nil {
		return nil, Errorf(op, dir, "%v", err)
	}
	if err := platform.TryLock(d); err != nil {
		const message = "another process is using the directory to start, restore, promote or move a node, " +
			"or to run a host; wait for it to finish, or stop it"
		locked := &crm.Error{Code: crm.CodeLocked, Op: op, Item: dir, Message: message, Err: err}
		return nil, errors.Join(locked, d.Close())
	}
	return func() { d.Close() }, nil
}

// WrapDiskFull converts an out-of-space or quota error to an error with code disk_full. It returns any
// other error unchanged.
func WrapDiskFull(op, path string, err error) error {
	if !platform.IsDiskFull(err) {
		return err
	}
	const message = "not enough disk space for the file; it was discarded, and no backup was recorded"
	return &crm.Error{Code: crm.CodeDiskFull, Op: op, Item: path, Message: message, Err: err}
}

// RemoveIfExists removes a file. A missing file is not an error.
func RemoveIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// AddressFile holds the IP address of the node's URL, if the machine itself has had it.
const AddressFile = "address.txt"

// FailedStartFile marks that the last start has reported an invalid configuration to systemd.
const FailedStartFile = "start.failed"

// StartMessageFile holds the link that a node printed when it started, for the command that started its service.
const StartMessageFile = "start.txt"

// ClockFile holds the last time that the node knew.
const ClockFile = "clock.json"

// PortalDir holds the sessions and credentials of portal customers.
const PortalDir = "portal"

// CustomerKeys returns the credentials of the node's portal customers.
func CustomerKeys(s config.Settings) *auth.CustomerKeys {
	return &auth.CustomerKeys{Dir: s.DataPath(PortalDir, "customers")}
}
