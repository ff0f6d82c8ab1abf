package audit

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
)

// asideName is where the n-th damaged log of a directory is kept, from 1 on.
func asideName(dir string, n int) string { return fmt.Sprintf("%s.damaged-%d", dir, n) }

// putAside keeps the log in dir as it is, for whoever looks into it.
func putAside(dir string) (aside string, err error) {
	for n := 1; ; n++ {
		aside = asideName(dir, n)
		if _, err := os.Lstat(aside); errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return "", fmt.Errorf("put audit log aside: %w", err)
		}
	}
	if err := os.Rename(dir, aside); err != nil {
		return "", fmt.Errorf("put audit log aside: %w", err)
	}
	return aside, atomicfile.SyncDir(filepath.Dir(dir))
}

// asides returns the logs that were put aside and not taken away since.
func asides(dir string) (out []string) {
	for n := 1; ; n++ {
		if _, err := os.Lstat(asideName(dir, n)); err != nil {
			return out
		}
		out = append(out, asideName(dir, n))
	}
}

// follows is the first entry of the log after one that is damaged. It holds the last
// head that was signed there, so that nobody can exchange what was put aside.
func follows(aside string) Entry {
	e := Entry{Action: "audit.damaged", Reason: "the log before this one is damaged, and kept in " + filepath.Base(aside)}
	if last, _, err := lastSigned(aside); err == nil && last.Size > 0 {
		e.Reason += "; its last signed head is " + last.String()
	}
	return e
}
