package audit

import (
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// An appendFile is an append-only file. Unsynced data stays in memory and is written again, because the
// kernel may drop it after a failed fsync.
type appendFile struct {
	path      string
	size      int64  // bytes synced to disk
	pending   []byte // data not yet synced
	dirSynced bool   // the directory entry is durable
	f         *os.File
}

// sync writes and syncs the pending data and returns its length.
func (f *appendFile) sync() (written int64, err error) {
	if len(f.pending) == 0 {
		return 0, nil
	}
	if f.f == nil {
		if f.f, err = os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600); err != nil {
			return 0, err
		}
	}
	if _, err := f.f.WriteAt(f.pending, f.size); err != nil {
		return 0, err
	}
	if err := f.f.Sync(); err != nil {
		return 0, err
	}
	if !f.dirSynced {
		if err := atomicfile.SyncDir(filepath.Dir(f.path)); err != nil {
			return 0, err
		}
		f.dirSynced = true
	}
	written = int64(len(f.pending))
	f.size, f.pending = f.size+written, f.pending[:0]
	return written, nil
}

func (f *appendFile) close() error {
	if f.f == nil {
		return nil
	}
	err := f.f.Close()
	f.f = nil
	return err
}
