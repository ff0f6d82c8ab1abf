package plugin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/blob"
)

// Versions holds the last version of each plug-in whose package has reached a replica. A record arrives before its
// package, and the link may fail in between. It is safe for concurrent use.
type Versions struct {
	path string

	mu       sync.Mutex
	byRecord map[string]version
}

type version struct {
	Manifest storedManifest `json:"manifest"`
	Package  blob.ID        `json:"package"`
	Enabled  bool           `json:"enabled"`
}

// OpenVersions reads the file at path, which need not exist.
func OpenVersions(path string) (*Versions, error) {
	v := &Versions{path: path, byRecord: map[string]version{}}
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, new(v.byRecord)) // fills the map, but null cannot replace it
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w; delete the file to have it recreated", path, err)
	}
	return v, nil
}

// choose returns the version to run for the record p, or nil if none has arrived. A package that has once arrived stays
// chosen, so that its loss fails the edits. The choice is valid even if saving it fails.
func (v *Versions) choose(p *installed, isLocal func(blob.ID) bool) (chosen *installed, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	key := p.record.ID.String()
	last, ok := v.byRecord[key]
	switch {
	case last.Package == p.pkg || isLocal(p.pkg):
		chosen = p
	case !ok:
		return nil, nil
	default: // enabling the new version must not enable the one that it repairs
		chosen = &installed{storedManifest: last.Manifest, record: p.record, hash: last.Package.Hash(), pkg: last.Package,
			enabled: last.Enabled && p.enabled}
	}
	if chosen.pkg != last.Package || chosen.enabled != last.Enabled {
		v.byRecord[key] = version{chosen.storedManifest, chosen.pkg, chosen.enabled}
		err = v.saveLocked()
	}
	return chosen, err
}

// keepOnly forgets the plug-ins that were removed.
func (v *Versions) keepOnly(plugins []*installed) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	before := len(v.byRecord)
	maps.DeleteFunc(v.byRecord, func(_ string, last version) bool {
		return !slices.ContainsFunc(plugins, func(p *installed) bool { return p.record.ID == last.Package.Owner })
	})
	if len(v.byRecord) == before {
		return nil
	}
	return v.saveLocked()
}

func (v *Versions) packages() (ids []blob.ID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, last := range v.byRecord {
		ids = append(ids, last.Package)
	}
	return ids
}

func (v *Versions) saveLocked() error {
	b, err := json.Marshal(v.byRecord)
	if err != nil {
		return err
	}
	return atomicfile.Write(v.path, b, 0o600)
}
