package audit

import (
	"os"
	"path/filepath"
	"strconv"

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

// readNumber returns the entry number in a file, or fallback if that is unreadable. At worst, entries are sent again.
func readNumber(dir, name string, fallback int64) int64 {
	text, _ := os.ReadFile(filepath.Join(dir, name))
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil && n >= 0 {
		return n
	}
	return fallback
}

func writeNumber(dir, name string, n int64) error {
	return atomicfile.Write(filepath.Join(dir, name), strconv.AppendInt(nil, n, 10), 0o600)
}
