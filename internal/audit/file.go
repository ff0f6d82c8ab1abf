package audit

import (
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// A file is appended to. What was not synced is kept and written again, because a
// disk that has failed an fsync may have forgotten it.
type file struct {
	path  string
	size  int64  // bytes that are on the disk
	rest  []byte // behind them
	named bool   // its name is on the disk
	f     *os.File
}

// sync writes the rest and returns how many bytes that was.
func (f *file) sync() (written int64, err error) {
	if len(f.rest) == 0 {
		return 0, nil
	}
	if f.f == nil {
		if f.f, err = os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600); err != nil {
			return 0, err
		}
	}
	if _, err := f.f.WriteAt(f.rest, f.size); err != nil {
		return 0, err
	}
	if err := f.f.Sync(); err != nil {
		return 0, err
	}
	if !f.named {
		if err := atomicfile.SyncDir(filepath.Dir(f.path)); err != nil {
			return 0, err
		}
		f.named = true
	}
	written = int64(len(f.rest))
	f.size, f.rest = f.size+written, f.rest[:0]
	return written, nil
}

func (f *file) close() error {
	if f.f == nil {
		return nil
	}
	err := f.f.Close()
	f.f = nil
	return err
}
