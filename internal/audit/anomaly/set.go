package anomaly

import (
	"encoding/binary"

	"github.com/tradepost-crm/tradepost/crm"
)

// hashMultiplier is 2^64 divided by the golden ratio (Fibonacci hashing). It distributes even deliberately
// similar IDs evenly.
const hashMultiplier = 0x9e3779b97f4a7c15

// A recordSet holds distinct records, keyed by the last eight bytes of their IDs, which are random. A set
// of a million records has a 1 in 40 million chance of a collision. The zero value is empty.
type recordSet struct {
	slots []uint64 // length is a power of two, at most half full; 0 marks a free slot
	n     int
}

func (s *recordSet) add(id crm.RecordID) { s.addKey(max(binary.LittleEndian.Uint64(id[8:]), 1)) }

func (s *recordSet) addKey(key uint64) {
	if 2*s.n >= len(s.slots) {
		s.grow()
	}
	if slot := s.find(key); s.slots[slot] == 0 {
		s.slots[slot] = key
		s.n++
	}
}

// find returns the slot that holds key, or the free slot where it belongs.
func (s *recordSet) find(key uint64) int {
	mask := len(s.slots) - 1
	slot := int(key*hashMultiplier>>32) & mask
	for s.slots[slot] != 0 && s.slots[slot] != key {
		slot = (slot + 1) & mask
	}
	return slot
}

func (s *recordSet) grow() {
	old := s.slots
	s.slots = make([]uint64, max(64, 2*len(old)))
	for _, key := range old {
		if key != 0 {
			s.slots[s.find(key)] = key
		}
	}
}
