package config

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/fleet/nodeurl"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/dirowner"
)

// LastGoodSuffix ends the names of the copies, in a data directory, of the files that a node last ran with.
const LastGoodSuffix = ".last-good"

// noSettings is the content of a file that selects the defaults on purpose.
const noSettings = "{}\n"

// LoadLastGood is [Load] for the copies that [Settings.SaveLastGood] has made. It fails if there are none.
func LoadLastGood(dir, extraFile string) (Settings, error) {
	return load(dir, extraFile, source.readLastGood)
}

// SaveLastGood copies the files that s was loaded from, as they were then, to the data directory. It deletes a copy that
// it cannot replace, so that a node never returns to older settings than its last ones.
func (s *Settings) SaveLastGood() (errs error) {
	for path, text := range s.loaded {
		if old, _ := os.ReadFile(path); bytes.Equal(old, text) {
			continue
		}
		if err := atomicfile.Write(path, text, 0o600); err != nil {
			errs = errors.Join(errs, err, os.RemoveAll(path))
		}
	}
	return errs
}

// A source is a configuration file of the node in dir.
type source struct {
	dir, path, lastGood string
	generated           bool // it may be missing, but is never written empty
}

func (s *Settings) sources() []source {
	sources := []source{{s.Dir, s.Path(FileName), s.Path(FileName + LastGoodSuffix), true}}
	if s.ExtraFile != "" {
		abs, _ := filepath.Abs(s.ExtraFile)
		name := fmt.Sprintf("config-%.4x%s", sha256.Sum256([]byte(abs)), LastGoodSuffix)
		sources = append(sources, source{s.Dir, s.ExtraFile, s.Path(name), false})
	}
	return sources
}

func (src source) readLastGood() ([]byte, error) {
	text, err := dirowner.ReadFile(src.dir, src.lastGood)
	if err == nil && len(text) == 0 {
		err = Invalid(src.lastGood, "the file is empty")
	}
	return text, err
}

// read refuses damage that is valid YAML, because a node without its URL and proxy is cut off.
func (src source) read() ([]byte, error) {
	text, err := dirowner.ReadFile(src.dir, src.path)
	if _, statErr := os.Stat(src.path); err != nil && (statErr == nil || !src.generated) {
		return nil, Invalid(src.path, "cannot read the file: %v", err)
	}
	last, _ := src.readLastGood()
	var keys, lastKeys map[string]any
	isBlank := yaml.Unmarshal(text, &keys) == nil && keys == nil
	switch {
	case isBlank && yaml.Unmarshal(last, &lastKeys) == nil && len(lastKeys) > 0:
		return nil, Invalid(src.path, "the file is missing or has lost all its settings; copy %s to it, "+
			"or write {} in it if the node needs none, not even a proxy", src.lastGood)
	case isCutInLine(text, last):
		return nil, Invalid(src.path, "the file is truncated; copy %s to it, or end its last line if it is complete", src.lastGood)
	case len(text) > 0:
		return text, nil
	case err == nil && src.generated:
		return nil, Invalid(src.path, "the file is empty; write the node's settings again, "+
			"including \"url: https://NAME\" and its proxy if it has them, or {} if it has none")
	}
	return []byte(noSettings), nil
}

// isCutInLine reports whether text is the start of whole, ends without a line break, and lacks more than white space.
func isCutInLine(text, whole []byte) bool {
	rest, isPrefix := bytes.CutPrefix(whole, text)
	endsLine := func(b []byte) bool { return bytes.HasSuffix(b, []byte("\n")) }
	return isPrefix && len(text) > 0 && !endsLine(text) && endsLine(whole) && len(bytes.TrimSpace(rest)) > 0
}

// checkURLKept refuses settings without a URL if the node last ran with one that other machines can use. It is not part
// of [Load], because the URL may have moved to the environment or a flag.
func (s *Settings) checkURLKept() error {
	if s.URL != "" {
		return nil
	}
	if last, err := LoadLastGood(s.Dir, s.ExtraFile); err == nil && last.URL != "" && !nodeurl.IsLoopback(last.canonicalURL()) {
		return Invalid("url", `the setting is missing, so users could no longer reach the node; restore "url: %s", `+
			`or write "url: http://%s:%s" to serve only this machine`, last.URL, loopback, httpPort)
	}
	return nil
}
