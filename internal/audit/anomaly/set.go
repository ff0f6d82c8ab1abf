package anomaly

import (
	"encoding/binary"

	"github.com/tradepost-crm/tradepost/crm"
)

// spread is 2^64 over the golden ratio: what it multiplies is spread over all bits, also ids that
// somebody has chosen to be alike.
const spread = 0x9e3779b97f4a7c15

// A set holds different records by the last eight bytes of their ids, which are random: two of a
// million are taken for one in 40 million such sets. The zero value is empty.
type set struct {
	slots []uint64 // a power of two of them, at most half full; 0 is free
	n     int
}

func (s *set) add(id crm.RecordID) { s.addKey(max(binary.LittleEndian.Uint64(id[8:]), 1)) }

func (s *set) addKey(key uint64) {
	if 2*s.n >= len(s.slots) {
		s.grow()
	}
	if at := s.find(key); s.slots[at] == 0 {
		s.slots[at] = key
		s.n++
	}
}

// find returns the slot that has the key, or where it belongs.
func (s *set) find(key uint64) int {
	mask := len(s.slots) - 1
	at := int(key*spread>>32) & mask
	for s.slots[at] != 0 && s.slots[at] != key {
		at = (at + 1) & mask
	}
	return at
}

func (s *set) grow() {
	old := s.slots
	s.slots = make([]uint64, max(64, 2*len(old)))
	for _, key := range old {
		if key != 0 {
			s.slots[s.find(key)] = key
		}
	}
}
