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

// UseKeys seals with the first of the keys from now on, and opens what is sealed with any of them
// and with no other. Each has KeySize bytes. So that no node is cut off while keys are exchanged, all
// have to know a key before one seals with it, and none may seal with one that others forget.
func (g *Gossip) UseKeys(keys ...[]byte) error {
	ring := g.conf.Keyring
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

// Key returns the key that this node seals with.
func (g *Gossip) Key() []byte { return g.conf.Keyring.GetPrimaryKey() }
