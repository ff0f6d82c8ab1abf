package gossip

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/hashicorp/memberlist"
)

func newKeyring(key []byte) (*memberlist.Keyring, error) {
	return memberlist.NewKeyring([][]byte{slices.Clone(key)}, slices.Clone(key))
}

// SetKeys replaces the keyring. The first key encrypts, and any of the keys decrypts. Each has KeySize
// bytes. To avoid isolating a node during a rotation, install a key on all nodes before any encrypts with
// it, and remove it only after all have stopped encrypting with it.
func (g *Gossip) SetKeys(keys ...[]byte) error {
	ring := g.memberlistCfg.Keyring
	for _, key := range keys {
		if len(key) != KeySize {
			return fmt.Errorf("gossip key has %d bytes, want %d", len(key), KeySize)
		}
		if err := ring.AddKey(slices.Clone(key)); err != nil {
			return err
		}
	}
	if err := ring.UseKey(keys[0]); err != nil {
		return err
	}
	for _, old := range slices.Clone(ring.GetKeys()) {
		if !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) }) {
			if err := ring.RemoveKey(old); err != nil {
				return err
			}
		}
	}
	return nil
}

// Key returns the key that this node encrypts with.
func (g *Gossip) Key() []byte { return g.memberlistCfg.Keyring.GetPrimaryKey() }
