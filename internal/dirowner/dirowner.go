// Package dirowner keeps the owner of a data directory from gaining the rights of root through links or settings in
// it. Its functions restrict only root, and only in a directory of another user.
package dirowner

import (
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

// ReadFile is [os.ReadFile], but fails if path is in dir and a link leads out of it.
func ReadFile(dir, path string) ([]byte, error) {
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
