package report

import "math/bits"

// A space assigns a slot number to each combination of group values. If there are few possible
// combinations (dense), the slot is the sum of codes × strides. Otherwise (sparse), combinations are
// numbered as they occur, one dim at a time.
//
// Codes are in dim order, with the currency last.
type space struct {
	dense         bool
	cardinalities []int
	strides       []int
	size          int // number of slots in a dense space

	levels []level // for a sparse space, by dim
}

// A level is one dim of a sparse space. It assigns a number to each distinct pair of the previous level's
// number and a code of its own dim. The last level's numbers are the slots.
type level struct {
	numbers map[uint64]uint32
	pairs   []uint64 // by number: previous level's number<<32 | code
}

// A space is dense if it has at most alwaysDenseSlots slots, which is enough for every currency. It is
// also dense if it has at most half as many slots as the table has rows, up to maxDenseSlots.
const (
	alwaysDenseSlots = 1 << 15
	maxDenseSlots    = 1 << 24
)

func newSpace(dims []*dim, currencies, rows int) *space {
	s := &space{dense: true, size: 1}
	for _, d := range dims {
		s.cardinalities = append(s.cardinalities, d.cardinality)
	}
	s.cardinalities = append(s.cardinalities, currencies)
	limit := min(max(alwaysDenseSlots, rows/2), maxDenseSlots)
	s.strides = make([]int, len(s.cardinalities))
	for i := len(s.cardinalities) - 1; i >= 0 && s.dense; i-- {
		s.strides[i] = s.size
		s.dense = s.cardinalities[i] <= limit/s.size
		s.size *= s.cardinalities[i]
	}
	if !s.dense {
		s.levels = make([]level, len(s.cardinalities))
		for i := range s.levels {
			s.levels[i].numbers = map[uint64]uint32{}
		}
	}
	return s
}

// slotCount returns the number of slots so far.
func (s *space) slotCount() int {
	if s.dense {
		return s.size
	}
	return len(s.levels[len(s.levels)-1].pairs)
}

// assignSlots sets slots[i] to the slot of row i of the block, given the codes by dim.
func (s *space) assignSlots(codes [][]uint32, slots []uint32) {
	for i := range slots {
		slot := uint32(0)
		for j := range s.levels {
			slot = s.levels[j].number(slot, codes[j][i])
		}
		slots[i] = slot
	}
}

func (l *level) number(slot, code uint32) uint32 {
	pair := uint64(slot)<<32 | uint64(code)
	n, ok := l.numbers[pair]
	if !ok {
		n = uint32(len(l.pairs))
		l.numbers[pair] = n
		l.pairs = append(l.pairs, pair)
	}
	return n
}

// decode writes to codes the code of each dim for the given slot.
func (s *space) decode(slot uint32, codes []uint32) {
	if s.dense {
		for i, stride := range s.strides {
			codes[i] = slot / uint32(stride) % uint32(s.cardinalities[i])
		}
		return
	}
	for j := len(s.levels) - 1; j >= 0; j-- {
		pair := s.levels[j].pairs[slot]
		slot, codes[j] = uint32(pair>>32), uint32(pair)
	}
}

// sortKey packs the sort positions of codes into one number. overflowed is true if the key may not have
// fit in 64 bits, in which case it must not be used.
func (s *space) sortKey(codes []uint32, ranks [][]uint32) (key uint64, overflowed bool) {
	capacity := uint64(1)
	for i, code := range codes {
		hi, lo := bits.Mul64(capacity, uint64(s.cardinalities[i]))
		key, capacity, overflowed = key*uint64(s.cardinalities[i])+uint64(ranks[i][code]), lo, overflowed || hi > 0
	}
	return key, overflowed
}
