package audit

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// quarantinePath returns the path that the n-th corrupt log of dir is moved to. n starts at 1.
func quarantinePath(dir string, n int) string { return fmt.Sprintf("%s.damaged-%d", dir, n) }

// quarantine moves the log in dir, unchanged, to a new path for investigation.
func quarantine(dir string) (path string, err error) {
	for n := 1; ; n++ {
		path = quarantinePath(dir, n)
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return "", fmt.Errorf("quarantine audit log: %w", err)
		}
	}
	if err := os.Rename(dir, path); err != nil {
		return "", fmt.Errorf("quarantine audit log: %w", err)
	}
	return path, atomicfile.SyncDir(filepath.Dir(dir))
}

// quarantinedLogs returns the paths of dir's quarantined logs in order, up to the first one that does not
// exist.
func quarantinedLogs(dir string) (out []string) {
	for n := 1; ; n++ {
		if _, err := os.Lstat(quarantinePath(dir, n)); err != nil {
			return out
		}
		out = append(out, quarantinePath(dir, n))
	}
}

// quarantineEntry returns the first entry of a log that replaces a corrupt one. It records the last signed
// tree head of the old log, so that the quarantined copy cannot be swapped undetected.
func quarantineEntry(path string) Entry {
	e := Entry{Action: "audit.damaged", Reason: "the previous log is corrupt and was moved to " + filepath.Base(path)}
	if last, _, err := lastCheckpoint(path); err == nil && last.Size > 0 {
		e.Reason += "; its last signed tree head is " + last.String()
	}
	return e
}
