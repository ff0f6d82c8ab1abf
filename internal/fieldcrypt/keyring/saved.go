package keyring

import (
	"crypto/sha256"
	"maps"

	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// Saved holds the keys of an in-memory keyring in plaintext.
type Saved struct {
	Ring      []byte              `json:"ring"`                 // see [fieldcrypt.Ring.Encode]
	LocalKeys map[uint32][32]byte `json:"local_keys,omitempty"` // see [Keeper.FileKey]
}

// Save returns the current keys.
func (k *Keeper) Save() Saved {
	k.mu.Lock()
	defer k.mu.Unlock()
	return Saved{k.Ring().Encode(), maps.Clone(k.localKeys)}
}

// Restore loads the keys of an earlier process. Keys that this process has already fetched take precedence, as if they
// had arrived afterward.
func (k *Keeper) Restore(s Saved) error {
	saved, err := fieldcrypt.Decode(s.Ring)
	if err != nil {
		return err
	}
	return k.Update(func(current *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
		for id, key := range s.LocalKeys {
			k.addLocalKey(id, key)
		}
		if k.upstreamDigest == [sha256.Size]byte{} {
			return saved.PunctureFrom(current), nil
		}
		return k.adopt(saved, current), nil
	})
}

// adopt returns the ring of an in-memory keyring that has r and receives upstream.
func (k *Keeper) adopt(r, upstream *fieldcrypt.Ring) *fieldcrypt.Ring {
	if k.cfg.KeepOrphans {
		return r.Adopt(upstream)
	}
	return upstream.PunctureFrom(r)
}
