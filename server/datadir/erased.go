package datadir

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/server/config"
)

// ErasedFile lists erased persons, so that they can be erased again after an older backup is restored.
// Each line comes from privacy.ToRepeat, and contains no name.
const ErasedFile = "erased"

// ReadErased returns the lines of [ErasedFile], or none if the file does not exist.
func ReadErased(s config.Settings) ([]string, error) {
	b, err := os.ReadFile(s.Path(ErasedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return strings.Fields(string(b)), nil
}

// AddErased adds lines to [ErasedFile], unless it has them. It is not safe for concurrent use.
func AddErased(s config.Settings, persons []string) error {
	recorded, err := ReadErased(s)
	if err != nil {
		return err
	}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, persons))))
	if slices.Equal(all, recorded) {
		return nil
	}
	return atomicfile.Write(s.Path(ErasedFile), []byte(strings.Join(all, "\n")+"\n"), 0o600)
}
