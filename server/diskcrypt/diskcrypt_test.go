package diskcrypt

import (
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// Rotating the territory keys of a stolen node does not change the disk keys of other nodes. Only a
// rotation of all keys does.
func TestNewDiskKey(t *testing.T) {
	now := time.Now()
	ring, err := (*fieldcrypt.Ring)(nil).AddRoot(rand.Reader, now.Add(-time.Hour))
	must(t, err)
	originalID, key, err := newDiskKey(ring, 7, 1, now)
	must(t, err)
	ring, err = ring.AddRoot(rand.Reader, now.Add(-time.Minute), crm.Shared, crm.FirstTerritory) // the territories of the stolen node 8
	must(t, err)
	for holder, r := range map[string]*fieldcrypt.Ring{"a master": ring, "the node": ring.Restrict(7, []crm.TerritoryID{crm.Shared, crm.FirstTerritory})} {
		if keyID, k, err := newDiskKey(r, 7, 1, now); err != nil || keyID != originalID || k != key {
			t.Errorf("%s has key ID %s, want %s; %v", holder, keyID, originalID, err)
		}
	}
	rotatedRing, err := ring.AddRoot(rand.Reader, now)
	if keyID, _, err2 := newDiskKey(rotatedRing, 7, 1, now); errors.Join(err, err2) != nil || keyID == originalID {
		t.Errorf("key ID %s is unchanged after rotating all keys; %v", keyID, errors.Join(err, err2))
	}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
