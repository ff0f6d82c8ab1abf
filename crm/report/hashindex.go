package report

import (
	"hash/maphash"
	"math/bits"
)

// A hashIndex finds positions in a slice of keys that its caller keeps. It uses open addressing with linear probing.
// Unlike a map it has no copy of the keys and no pointers, and grows without hashing them again.
type hashIndex struct {
	slots []uint64 // hash << 32 | position, or 0 if free; the length is 0 or a power of two
	used  int
}

// hashSeed is random, so that users cannot choose keys that collide. No result depends on it.
var hashSeed = maphash.MakeSeed()

// find returns the position that has the hash and satisfies isKey, or 0.
func (x *hashIndex) find(hash uint32, isKey func(position uint32) bool) uint32 {
	mask := uint32(len(x.slots) - 1)
	for i := hash & mask; x.used > 0 && x.slots[i] != 0; i = (i + 1) & mask {
		if slot := x.slots[i]; uint32(slot>>32) == hash && isKey(uint32(slot)) {
			return uint32(slot)
		}
	}
	return 0
}

// add adds the position of a new key. The position must not be 0.
func (x *hashIndex) add(hash, position uint32) {
	x.used++
	x.reserve(x.used)
	x.place(uint64(hash)<<32 | uint64(position))
}

// reserve makes room for n keys in total.
func (x *hashIndex) reserve(n int) {
	old, needed := x.slots, n+n/3
	if needed < len(old) {
		return
	}
	x.slots = make([]uint64, 1<<bits.Len(uint(needed)))
	for _, slot := range old {
		if slot != 0 {
			x.place(slot)
		}
	}
}

func (x *hashIndex) place(slot uint64) {
	mask := uint32(len(x.slots) - 1)
	i := uint32(slot>>32) & mask
	for x.slots[i] != 0 {
		i = (i + 1) & mask
	}
	x.slots[i] = slot
}

func (x *hashIndex) bytes() int { return 8 * len(x.slots) }
