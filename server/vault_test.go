package server

import (
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// TestNewLock: when a node was stolen the vaults of the others open as before, and keep their locks until
// all keys are made anew.
func TestNewLock(t *testing.T) {
	now := time.Now()
	ring, err := (*fieldcrypt.Ring)(nil).Grow(rand.Reader, now.Add(-time.Hour))
	must(t, err)
	was, key, err := newLock(ring, 7, 1, now)
	must(t, err)
	ring, err = ring.Grow(rand.Reader, now.Add(-time.Minute), crm.Shared, crm.FirstTerritory) // which 8 held
	must(t, err)
	for who, r := range map[string]*fieldcrypt.Ring{"a master": ring, "the node": ring.Restrict(7, []crm.TerritoryID{crm.Shared, crm.FirstTerritory})} {
		if l, k, err := newLock(r, 7, 1, now); err != nil || l != was || k != key {
			t.Errorf("%s has lock %s, want %s; %v", who, l, was, err)
		}
	}
	all, err := ring.Grow(rand.Reader, now)
	if l, _, err2 := newLock(all, 7, 1, now); errors.Join(err, err2) != nil || l == was {
		t.Errorf("lock %s stays when all keys are new; %v", l, errors.Join(err, err2))
	}
}
