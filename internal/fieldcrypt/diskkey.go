package fieldcrypt

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// A node's disk encryption key is derived from a root, the node ID and a generation:
//
//	disk seed = HMAC-SHA-256(root seed, "vaults")
//	node seed = HMAC-SHA-256(disk seed, node)
//	disk key  = the first 16 bytes of HMAC-SHA-256(node seed, generation)
//
// A master has the disk seed, and a replica has only its own node seed. Both are kept when the root is
// dropped, so that a replica that was off for a year can still be unlocked.

// DiskKeySize is the size of a disk encryption key in bytes: long enough to resist guessing, and short
// enough to read over the phone.
const DiskKeySize = 16

// DiskKey returns a node's disk encryption key for a root and generation, or false if the ring does not
// have it. A replica's ring always returns the replica's own key, regardless of n.
func (r *Ring) DiskKey(n crm.NodeID, root RootID, generation uint32) (key [DiskKeySize]byte, ok bool) {
	x := r.Root(root)
	if x == nil || x.diskSeed == nil {
		return key, false
	}
	nodeSeed := x.diskSeed
	if r.master {
		nodeSeed = r.nodeDiskSeed(x, n)
	}
	k := prf(nodeSeed, "vault key", uint64(generation))
	return [DiskKeySize]byte(k[:DiskKeySize]), true
}

// DiskKeysOf returns a ring that has only the disk keys of node n. r must be a master's ring.
func (r *Ring) DiskKeysOf(n crm.NodeID) *Ring {
	out := &Ring{}
	for _, root := range r.Roots() {
		out.roots = append(out.roots, &Root{ID: root.ID, ActiveFrom: root.ActiveFrom, StateVersion: root.StateVersion,
			OnlyTerritories: root.OnlyTerritories, diskSeed: r.nodeDiskSeed(root, n)})
	}
	return out
}

// LacksDiskKeys reports whether a root that the masters have is without disk keys, as in a ring from a relay.
func (r *Ring) LacksDiskKeys() bool {
	return slices.ContainsFunc(r.Roots(), func(root *Root) bool { return root.diskSeed == nil && !root.Orphaned })
}

// WithDiskKeys returns r with the missing disk keys of its roots taken from another ring of the same node.
func (r *Ring) WithDiskKeys(from *Ring) *Ring {
	return r.mapRoots(func(root *Root) *Root {
		if other := from.Root(root.ID); other != nil {
			return root.withDiskSeed(other.diskSeed)
		}
		return root
	})
}

func deriveDiskSeed(seed []byte) []byte {
	k := prf(seed, "vaults")
	return k[:]
}

// nodeDiskSeed returns the seed of one node's disk keys, or nil if the ring cannot derive it.
func (r *Ring) nodeDiskSeed(x *Root, n crm.NodeID) []byte {
	if !r.master || x.diskSeed == nil {
		return nil
	}
	k := prf(x.diskSeed, "vaults of node", uint64(n))
	return k[:]
}

// withDiskSeed returns a copy of x with the given disk seed, or x itself if it already has one or seed is
// nil.
func (r *Root) withDiskSeed(seed []byte) *Root {
	if r.diskSeed != nil || seed == nil {
		return r
	}
	y := *r
	y.diskSeed = seed
	return &y
}
