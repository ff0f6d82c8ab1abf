package recovery

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/dirowner"
)

// ReadableFile returns file, or a temporary copy in dataDir if only the admin may read it. Call remove afterward, unless
// there is an error. It leaves other errors of opening file to the caller.
func ReadableFile(dataDir, file string) (path string, remove func(), err error) {
	f, err := os.Open(file)
	if err == nil {
		f.Close()
	}
	if !errors.Is(err, fs.ErrPermission) {
		return file, func() {}, nil
	}
	dir, err := os.MkdirTemp(dataDir, UnpackPattern)
	if err != nil {
		return "", nil, err
	}
	path = filepath.Join(dir, filepath.Base(file))
	if err := copyAdminFile(file, path); err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	return path, func() { _ = os.RemoveAll(dir) }, nil
}

// copyAdminFile refuses a link out of the directory of from, because the service's user may be able to write there.
func copyAdminFile(from, to string) error {
	open := func() (*os.File, error) { return os.OpenInRoot(filepath.Dir(from), filepath.Base(from)) }
	in, err := dirowner.With(dirowner.Admin, open)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
