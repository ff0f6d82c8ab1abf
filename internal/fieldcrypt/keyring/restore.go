package keyring

import (
	"crypto/sha256"

	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
)

// Restore loads the encoded ring of an earlier process. Keys that this process has already fetched take precedence, as if they
// had arrived afterward.
func (k *Keeper) Restore(encoded []byte) error {
	saved, err := fieldcrypt.Decode(encoded)
	if err != nil {
		return err
	}
	return k.Update(func(current *fieldcrypt.Ring) (*fieldcrypt.Ring, error) {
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
