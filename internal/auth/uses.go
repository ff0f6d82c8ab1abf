package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"time"
)

// Uses are the days on which this node was last used by each connector, kept in uses.json of its
// directory as {"name": RFC 3339}. They tell what nobody needs any more. The file is written once a day
// and connector. It may be used by several goroutines at once.
type Uses struct {
	path string

	mu   sync.Mutex // guards last, and the file while it is written
	last map[string]time.Time
}

const usesFile = "uses.json"

// LoadUses reads uses.json in dir. No file means no uses.
func LoadUses(dir string) (*Uses, error) {
	u := &Uses{path: filepath.Join(dir, usesFile), last: map[string]time.Time{}}
	data, err := readPublic(u.path)
	if errors.Is(err, fs.ErrNotExist) {
		return u, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &u.last)
	}
	if err != nil {
		return nil, refuseFor(CodeTokensFileInvalid, err, "%s is not usable: move it away; connectors that were started over %s ago are then refused until they are started again", u.path, "their idle days")
	}
	return u, nil
}

// Last returns the day on which name was used last, zero if it never was.
func (u *Uses) Last(name string) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.last[name]
}

// Note notes that name is used now.
func (u *Uses) Note(name string, now time.Time) error {
	day := now.UTC().Truncate(24 * time.Hour)
	u.mu.Lock()
	defer u.mu.Unlock()
	if !day.After(u.last[name]) {
		return nil
	}
	u.last[name] = day
	data, err := json.MarshalIndent(u.last, "", "  ")
	if err == nil {
		err = replaceFile(u.path, append(data, '\n'), publicMode)
	}
	if err != nil {
		return fmt.Errorf("note the use of %s: %w", name, err)
	}
	return nil
}
