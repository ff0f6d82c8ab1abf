package datadir

import (
	"errors"
	"io/fs"
	"os"
	"strings"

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
