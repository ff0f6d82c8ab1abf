package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/server/config"
)

// SaveSettings adds the settings that no file has yet to the configuration file in s.Dir; see [config.Encode].
func SaveSettings(s config.Settings) error {
	path := s.Path(config.FileName)
	text, err := config.Encode(s)
	if old, _ := os.ReadFile(path); err != nil || bytes.Equal(old, text) { // the file may be mounted read-only
		return err
	}
	if err := RemoveIfExists(path + config.LastGoodSuffix); err != nil { // a node must not return to its former address
		return err
	}
	if err := atomicfile.Write(path, text, 0o600); err != nil {
		return Errorf("save settings", path, "%v; check the disk, and repeat the command", err)
	}
	return ChownToDirOwner(s, config.FileName)
}

// Complete turns s.Dir into a new node, by saving its settings and then its identity. A hosted node has the settings
// of its host instead.
func Complete(s config.Settings, id Identity, env config.Env) error {
	if !env.Hosted {
		if err := SaveSettings(s); err != nil {
			return err
		}
	}
	return errors.Join(WriteIdentity(s.Dir, id), ChownToDirOwner(s, "."))
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); path != "" && err == nil {
		return abs
	}
	return path
}
