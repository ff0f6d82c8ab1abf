package fieldcrypt

import "github.com/tradepost-crm/tradepost/crm"

// The key of a node's vault follows from a root, the node and a number:
//
//	vaults     = HMAC-SHA-256(seed of the root, "vaults")
//	of a node  = HMAC-SHA-256(vaults, node)
//	vault key  = HMAC-SHA-256(of a node, turn), the first 16 bytes
//
// A master has the first of them, a replica its own second one. They are kept when the root is
// dropped: a branch that was off for a year still has to be let in.

// VaultKeySize is the size of a vault's key in bytes: enough against guessing, and few enough to
// be read over the telephone.
const VaultKeySize = 16

// VaultKey returns the key of that turn of a node's vault under a root; false if the ring lacks it.
// A replica's ring has the keys of its own vault only, whatever node is asked for.
func (r *Ring) VaultKey(n crm.NodeID, root RootID, turn uint32) (key [VaultKeySize]byte, ok bool) {
	x := r.Root(root)
	if x == nil || x.vaults == nil {
		return key, false
	}
	own := x.vaults
	if r.master {
		own = r.vaultSeedOf(x, n)
	}
	k := prf(own, "vault key", uint64(turn))
	return [VaultKeySize]byte(k[:VaultKeySize]), true
}

func vaultSeed(seed []byte) []byte {
	k := prf(seed, "vaults")
	return k[:]
}

// vaultSeedOf returns that from which the keys of one node's vault follow, nil if the ring cannot tell.
func (r *Ring) vaultSeedOf(x *Root, n crm.NodeID) []byte {
	if !r.master || x.vaults == nil {
		return nil
	}
	k := prf(x.vaults, "vaults of node", uint64(n))
	return k[:]
}

// keeping returns the root with the keys of vaults that another copy of it has, if it lacks them.
func (x *Root) keeping(vaults []byte) *Root {
	if x.vaults != nil || vaults == nil {
		return x
	}
	y := *x
	y.vaults = vaults
	return &y
}
