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

// A UsageLog records the day on which each service account last used this node, so that unused accounts
// can be identified. It is stored in uses.json as {"name": RFC 3339} and written at most once per account
// per day. It is safe for concurrent use.
type UsageLog struct {
	path string

	mu       sync.Mutex // guards lastUsed, and the file while it is written
	lastUsed map[string]time.Time
}

const usesFile = "uses.json"

// LoadUsageLog reads uses.json in dir. If the file does not exist, the log is empty.
func LoadUsageLog(dir string) (*UsageLog, error) {
	u := &UsageLog{path: filepath.Join(dir, usesFile), lastUsed: map[string]time.Time{}}
	data, err := readPublic(u.path)
	if errors.Is(err, fs.ErrNotExist) {
		return u, nil
	}
	if err == nil {
		err = json.Unmarshal(data, new(u.lastUsed)) // fills the map, but null cannot replace it
	}
	if err != nil {
		return nil, wrapError(CodeTokensFileInvalid, err, "%s is not usable: remove it; "+
			"service accounts activated longer ago than their idle limit are then rejected until reactivated", u.path)
	}
	return u, nil
}

// LastUsed returns the day on which the named service account was last used, or zero if never.
func (u *UsageLog) LastUsed(name string) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.lastUsed[name]
}

// Record notes that the named service account was used at now.
func (u *UsageLog) Record(name string, now time.Time) error {
	day := now.UTC().Truncate(24 * time.Hour)
	u.mu.Lock()
	defer u.mu.Unlock()
	if !day.After(u.lastUsed[name]) {
		return nil
	}
	u.lastUsed[name] = day
	data, err := json.MarshalIndent(u.lastUsed, "", "  ")
	if err == nil {
		err = replaceFile(u.path, append(data, '\n'), publicMode)
	}
	if err != nil {
		return fmt.Errorf("record use of %s: %w", name, err)
	}
	return nil
}
