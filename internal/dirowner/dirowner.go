// Package dirowner keeps the owner of a data directory from gaining the rights of root through links or settings in
// it. Its functions restrict only root, and only in a directory of another user.
package dirowner

import (
	"net"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/platform"
)

// otherOwner returns the owner of dir. ok is true if this process is root and the owner is not.
func otherOwner(dir string) (uid, gid int, ok bool) {
	info, err := os.Stat(dir)
	if err != nil { // whatever uses the directory creates it, or reports the error
		return 0, 0, false
	}
	uid, gid = platform.Owner(info)
	return uid, gid, os.Geteuid() == 0 && uid != 0
}

// Rights calls fn as some user. That applies to the programs that fn starts, but not to other goroutines.
type Rights func(fn func() error) error

// Unchanged is the [Rights] of the process.
func Unchanged(fn func() error) error { return fn() }

// With returns the results of fn, which it calls with the given rights.
func With[T any](rights Rights, fn func() (T, error)) (result T, err error) {
	err = rights(func() (err error) { result, err = fn(); return err })
	return result, err
}

// Listen opens a TCP port as [Admin].
func Listen(addr string) (net.Listener, error) {
	return With(Admin, func() (net.Listener, error) { return net.Listen("tcp", addr) })
}

// ReadFile is [os.ReadFile] as [Admin], but fails if path is in dir and a link leads out of it.
func ReadFile(dir, path string) ([]byte, error) {
	return With(Admin, func() ([]byte, error) { return readFile(dir, path) })
}

func readFile(dir, path string) ([]byte, error) {
	name, err := filepath.Rel(dir, path)
	if _, _, ok := otherOwner(dir); !ok || err != nil || !filepath.IsLocal(name) {
		return os.ReadFile(path)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.ReadFile(name)
}
