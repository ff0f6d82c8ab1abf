package datadir

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/tradepost-crm/tradepost/server/config"
)

// ErasedFile lists the persons who were erased, so that a restore of an older backup can erase them
// again. A line is "entity:id" and contains no name.
const ErasedFile = "erased"

// ReadErased returns the lines of [ErasedFile], or none if the file does not exist.
func ReadErased(s config.Settings) ([]string, error) {
	b, err := os.ReadFile(s.Path(ErasedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return strings.Fields(string(b)), nil
}
